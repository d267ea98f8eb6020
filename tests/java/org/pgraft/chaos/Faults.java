package org.pgraft.chaos;

import java.util.ArrayList;
import java.util.List;

/** All faults. */
public final class Faults {
    private static final List<Fault> ALL = List.of(
            new KillServers("kill9_leader", KillServers.Target.LEADER),
            new KillServers("kill9_follower", KillServers.Target.FOLLOWER),
            new KillServers("kill9_all", KillServers.Target.ALL),
            new SignalWorker("worker_kill9", "KILL"),
            new SignalWorker("worker_segv", "SEGV"),
            new SignalWorker("worker_abort", "ABRT"),
            new Pause("worker_pause", false),
            new Pause("node_pause", true),
            new Partition("isolate_leader", Partition.Shape.LEADER),
            new Partition("isolate_follower", Partition.Shape.FOLLOWER),
            new Partition("partition_halves", Partition.Shape.HALVES),
            new Partition("one_way_cut", Partition.Shape.ONE_WAY),
            new Partition("bridge", Partition.Shape.BRIDGE),
            new Partition("packet_loss", Partition.Shape.LOSS),
            new IdleLeader("isolate_idle_leader", false),
            new IdleLeader("pause_idle_leader", true),
            new LongLeaseLeader("isolate_leader_long_lease"),
            new HangingStepDown("hanging_step_down_long_lease"),
            new LostResponses("lost_responses"),
            new Restart("clean_restart_leader", false),
            new Restart("rolling_restart", true),
            new TransferLeadership("transfer_leadership"),
            new TakeSnapshots("snapshot"),
            new ChangeMembers("membership"),
            new PowerCut("power_cut", false),
            new PowerCut("power_cut_all", true),
            new PowerCutAfterVote("power_cut_after_vote"),
            new BreakDisk("disk_full", true),
            new BreakDisk("disk_errors", false),
            new CorruptFollower("corrupt_follower"),
            new SlowLinks("delay", SlowLinks.Kind.DELAY),
            new SlowLinks("low_bandwidth", SlowLinks.Kind.LOW_BANDWIDTH),
            new HeapExhaustion("heap_exhaustion"),
            new DescriptorExhaustion("descriptor_exhaustion"),
            new ThreadCrash(),
            new EngineHang("engine_hang"),
            new ClockOffset("clock_offset"),
            new ClockRate("clock_rate", false),
            new ClockRate("clock_rate_long_lease", true));

    private Faults() {}

    /**
     * Returns the faults with the given names.
     *
     * @param names empty for all faults
     */
    public static List<Fault> named(List<String> names) {
        List<String> unknown = new ArrayList<>(names);
        unknown.removeAll(ALL.stream().map(Fault::name).toList());
        if (!unknown.isEmpty()) {
            throw new IllegalArgumentException("unknown faults " + unknown + "; valid names: "
                    + ALL.stream().map(Fault::name).toList());
        }
        return ALL.stream()
                .filter(fault -> names.isEmpty() || names.contains(fault.name()))
                .toList();
    }
}
