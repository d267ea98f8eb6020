package org.pgraft.database.model;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.pgraft.database.health.Activity;
import org.pgraft.database.lostmajority.NewGeneration;
import org.pgraft.database.lostmajority.Survivor;
import org.pgraft.database.lostmajority.Survivors;
import org.pgraft.database.model.SiteMachine.Generation;
import org.pgraft.database.rules.ArchivedWal;
import org.pgraft.database.rules.CommitQuorum;
import org.pgraft.database.rules.Desired;
import org.pgraft.database.rules.ElectionResult;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.Orders;
import org.pgraft.database.rules.Origin;
import org.pgraft.database.rules.PrimaryDecision;
import org.pgraft.database.rules.PrimaryQuorum;
import org.pgraft.database.rules.Promotion;
import org.pgraft.database.rules.ReplacedFiles;
import org.pgraft.database.rules.Rules;
import org.pgraft.database.rules.ServerDecision;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.database.rules.ServerReport.Role;
import org.pgraft.database.sites.SiteSwitch;
import org.pgraft.database.sites.VoteDecision;
import org.pgraft.node.identity.ClusterGeneration;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.settings.FailoverSettings;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.store.LogPosition;

/**
 * Runs the decisions about votes, sites and recoveries in a random order, without clocks. Machines crash and the
 * network splits between any two steps, and operators recover wherever there is no majority, also at two places at
 * once.
 *
 * <p>Raft is reduced to its result: a generation can change its state and its voters where a majority of them is
 * connected. Only there does its primary have a lease.
 */
final class SiteSimulation {
    private static final int STEPS = 6000;
    private static final int STEPS_TO_RECOVER = 20_000;
    private static final long FIRST_EPOCH = 2;
    private static final int GENERATION_SHIFT = 32;

    /** The kinds of events that have happened. */
    final Set<String> events = new TreeSet<>();

    private final Rules rules;
    private final Random random;
    private final Map<Integer, SiteMachine> machines = new TreeMap<>();

    /** The later one is last. Its number in this list marks the records of a generation. */
    private final Map<Long, Generation> generations = new TreeMap<>();

    private long clock;
    private boolean faulty;

    SiteSimulation(Rules rules, long seed, int atA, int atB) {
        this.rules = rules;
        this.random = new Random(seed);
        for (int node = 1; node <= atA + atB; node++) {
            machines.put(node, new SiteMachine(node, node <= atA ? "a" : "b"));
        }
        final SimulatedServer first = machines.get(1).server;
        final Generation generation = new Generation(
                0,
                new FailoverState(
                        1,
                        FIRST_EPOCH,
                        Optional.empty(),
                        "",
                        Set.of(CommitQuorum.of(Set.of(1), 0)),
                        List.of(new Promotion(FIRST_EPOCH, 1, first.end(), 0, Promotion.Reason.CREATED, 0, 0)),
                        first.systemId,
                        0,
                        false,
                        Orders.NONE,
                        FailoverSettings.NO_LOSS,
                        Origin.NONE),
                Set.of(1));
        generations.put(0L, generation);
        first.promised = FIRST_EPOCH;
        first.beginPromotion();
        first.endPromotion();
        for (SiteMachine machine : machines.values()) {
            machine.generation = generation;
            if (machine.node() != 1) {
                machine.server.follow(first);
            }
        }
    }

    /** The members join. Then there are faults, and afterwards the cluster must become whole again. */
    SiteSimulation run() {
        settle();
        faulty = true;
        for (int step = 0; step < STEPS; step++) {
            if (random.nextInt(60) == 0) {
                disturb();
            }
            work();
        }
        repair();
        settle();
        return this;
    }

    /**
     * Site b is cut off and recovers, while site a removes some or all of its members. When the network returns, site a
     * must be fenced if a member that it has not removed belongs to the recovery, and only then.
     */
    SiteSimulation drill() {
        settle();
        faulty = true;
        machines.values().forEach(machine -> machine.part = machine.site.equals("a") ? 0 : 1);
        for (int step = 0; step < STEPS; step++) {
            if (random.nextInt(200) == 0) {
                disturbDrill(any());
            }
            work();
        }
        repair();
        final Generation first = generations.get(0L);
        final boolean fences = machines.values().stream()
                .anyMatch(machine -> machine.generation != first && !first.removed.contains(machine.node()));
        for (int step = 0; step < STEPS; step++) {
            work();
        }
        final boolean fenced = machines.get(1).generation != first;
        require(fences || !fenced, "a removed member has fenced the cluster");
        require(fenced || !fences, "a recovery has not fenced the cluster");
        if (generations.size() > 1 && !first.removed.isEmpty()) {
            events.add(fenced ? "fenced by the rest" : "recovery ignored");
        }
        settle();
        return this;
    }

    private void disturbDrill(SiteMachine machine) {
        final SiteMachine leader = any();
        if (machine.site.equals("a")) {
            machine.restart();
            machine.server.off = random.nextBoolean();
        } else if (leader.site.equals("b")) {
            recover(machine);
        } else if (hasLeader(leader)) {
            leader.generation.removed.add(machine.node());
            connected(leader).forEach(SiteMachine::learnRemovals);
        }
    }

    private void repair() {
        faulty = false;
        for (SiteMachine machine : machines.values()) {
            machine.part = 0;
            machine.server.off = false;
        }
    }

    private void settle() {
        for (int step = 0; !isWhole(); step++) {
            require(step < STEPS_TO_RECOVER, "the cluster does not become whole");
            work();
            copyIfHeld(any());
        }
    }

    private SiteMachine any() {
        return machines.get(1 + random.nextInt(machines.size()));
    }

    private void require(boolean holds, String guarantee) {
        if (!holds) {
            throw new Violation(guarantee + "\n"
                    + Stream.concat(
                                    generations.values().stream()
                                            .map(each -> each.id + ": " + each.voters + " " + each.state),
                                    machines.values().stream())
                            .map(Object::toString)
                            .collect(Collectors.joining("\n")));
        }
    }

    /* ---------- faults and operators ---------- */

    private void disturb() {
        final SiteMachine machine = any();
        any().slow = random.nextInt(3) == 0;
        switch (random.nextInt(13)) {
            case 0, 1 -> {
                machine.restart();
                machine.server.off = random.nextBoolean();
            }
            case 2 ->
                machines.values().stream()
                        .filter(other -> other.site.equals(machine.site))
                        .forEach(SiteMachine::restart);
            case 3 -> machines.values().forEach(other -> other.part = other.site.equals("a") ? 0 : 1);
            case 4 -> machine.part = random.nextInt(3);
            case 5 ->
                machines.values().forEach(other -> {
                    other.part = 0;
                    other.server.off = false;
                });
            case 6, 7 -> switchTo(machine);
            case 8, 9 -> recover(machine);
            case 10 ->
                List.of(machine, any()).forEach(alone -> {
                    alone.part = -alone.node();
                    recover(alone);
                });
            default -> copyIfHeld(machine);
        }
    }

    private void switchTo(SiteMachine target) {
        if (hasLeader(target)) {
            final Generation generation = target.generation;
            try {
                generation.state = generation.state.withOrders(new SiteSwitch(
                                generation.state,
                                cluster(target),
                                generation.voters,
                                new SiteSwitch.Limits(300, 1000, false),
                                String::valueOf)
                        .to(target.site, false));
            } catch (PgraftException refused) {
                events.add("switch refused");
            }
        }
    }

    private void copyIfHeld(SiteMachine machine) {
        if (machine.activity == Activity.OLD_GENERATION && hasLeader(machine)) {
            final FailoverState state = machine.generation.state;
            machine.generation.state = state.withOrders(state.orders().withCopy(machine.node(), true));
            events.add("held");
        }
    }

    private void recover(SiteMachine asking) {
        if (asking.server.off
                || machines.values().stream()
                        .anyMatch(other -> asking.reaches(other) && other.generation != asking.generation)) {
            return;
        }
        final Map<Integer, Survivor> found = new HashMap<>();
        for (SiteMachine machine : connected(asking)) {
            final FailoverState known = machine.server.seen;
            final ServerReport server = machine.server.report();
            found.put(
                    machine.node(),
                    new Survivor(
                            machine.node(),
                            hasLeader(machine),
                            machines.keySet(),
                            List.of(Set.copyOf(machine.generation.voters)),
                            new LogPosition(0, known.version()),
                            0,
                            Survivor.walOf(server, known),
                            Math.max(known.epoch(), server.promised()),
                            Survivor.obstacleOf(server, known),
                            Survivor.isRecovered(server, known, machine.current),
                            true,
                            ArchivedWal.NOTHING));
        }
        final Survivors survivors = new Survivors(rules, machines.keySet(), found, asking.server.seen, String::valueOf);
        try {
            found(machines.get(survivors.founder().node()), survivors.latestEpoch());
        } catch (PgraftException refused) {
            events.add("recovery refused");
        }
    }

    private void found(SiteMachine founder, long latest) {
        final long previous = founder.generation.id;
        final long id = ClusterGeneration.after(previous, founder.node(), ++clock);
        final FailoverState first = new NewGeneration(rules)
                .begin(founder.server.seen, founder.current ? previous : -1, founder.node(), machines.keySet(), latest);
        events.add(generations.keySet().stream().anyMatch(other -> other > previous) ? "two recoveries" : "recovery");
        generations.put(id, new Generation(id, first, Set.of(founder.node())));
        founder.enter(generations.get(id));
    }

    /* ---------- the leader ---------- */

    private List<SiteMachine> connected(SiteMachine machine) {
        return machines.values().stream()
                .filter(other -> machine.reaches(other) && other.generation == machine.generation)
                .filter(other -> other.isRemoved() == machine.isRemoved())
                .toList();
    }

    private Set<Integer> members(Generation generation) {
        final Set<Integer> members = new TreeSet<>(machines.keySet());
        members.removeAll(generation.removed);
        return members;
    }

    private boolean hasLeader(SiteMachine machine) {
        final Set<Integer> voters = machine.generation.voters;
        return connected(machine).stream()
                        .filter(other -> voters.contains(other.node()))
                        .count()
                > voters.size() / 2;
    }

    private PrimaryDecision.Cluster cluster(SiteMachine machine) {
        final FailoverState state = machine.generation.state;
        final Map<Integer, ServerReport> reports = new TreeMap<>();
        connected(machine).forEach(other -> reports.put(other.node(), other.report(machines.keySet())));
        final ServerReport primary = reports.get(state.primary());
        // Failed promotions are replaced after a time.
        final boolean expired = primary == null || (!primary.leads(state.epoch()) && random.nextInt(20) == 0);
        // A shared archive gets the history files of another generation one after the other.
        final long archived = generations.values().stream()
                        .mapToLong(each -> each.state.lastEpoch())
                        .max()
                        .orElseThrow()
                - 1;
        return new PrimaryDecision.Cluster(
                members(machine.generation), reports, expired, 0, Map.of(), WalEnd.EMPTY, archived);
    }

    private void lead(SiteMachine machine) {
        final Generation generation = machine.generation;
        final FailoverState state = generation.state;
        final PrimaryDecision.Cluster cluster = cluster(machine);
        final ElectionResult election = new PrimaryDecision(rules, true).next(state, cluster);
        require(election.cause() != ElectionResult.Cause.PRIORITY_ZERO, "only a server without a vote has all commits");
        new ForcedFailovers(rules, cluster, connected(machine), machines.get(state.lastPrimary()))
                .check(generation, events)
                .ifPresent(violated -> require(false, violated));
        if (election.cause() == ElectionResult.Cause.SITE_SILENT) {
            events.add("site asked");
        }
        if (election.change().isPresent()) {
            require(!isColdAndReplaced(machine), "an old generation elects a primary after a cold start");
            generation.state = election.change().get();
            return;
        }
        new VoteDecision(rules, state, cluster, generation.voters).next().ifPresent(step -> take(step, machine));
        if (state.orders().successor() != 0 && !state.isRecovering() && random.nextInt(200) == 0) {
            // The switchover has taken too long.
            generation.state =
                    generation.state.withOrders(generation.state.orders().withSuccessor(0, false));
        }
    }

    /** Whether the active site has restarted, and most members of the other one have left this generation. */
    private boolean isColdAndReplaced(SiteMachine machine) {
        final FailoverState state = machine.generation.state;
        final List<SiteMachine> others = machines.values().stream()
                .filter(other -> !other.site.equals(state.activeSite())
                        && !machine.generation.removed.contains(other.node())
                        && !state.orders().recovery().isPending(other.node()))
                .toList();
        return !state.isRecovering()
                && connected(machine).stream()
                        .filter(other -> other.site.equals(state.activeSite()))
                        .allMatch(other -> other.cold)
                && others.stream()
                                .filter(other -> other.generation.id > machine.generation.id)
                                .count()
                        > others.size() / 2;
    }

    private void take(VoteDecision.Step step, SiteMachine leader) {
        final Generation generation = leader.generation;
        if (step instanceof VoteDecision.Change change) {
            if (!generation.state.orders().sites().target().isEmpty()
                    && change.next().orders().sites().target().isEmpty()) {
                events.add("switched");
            }
            generation.state = change.next();
        } else if (step instanceof VoteDecision.Vote vote) {
            final Set<Integer> next = new HashSet<>(generation.voters);
            if (!(vote.wanted() ? next.add(vote.node()) : next.remove(vote.node()))) {
                require(false, "a step changes nothing");
            }
            require(next.contains(generation.state.primary()), "the primary loses its vote");
            require(
                    canReplacePrimary(generation, next) || !canReplacePrimary(generation, generation.voters),
                    "an election would need a server without a vote");
            if (connected(leader).stream()
                            .filter(other -> next.contains(other.node()))
                            .count()
                    > next.size() / 2) {
                generation.voters.clear();
                generation.voters.addAll(next);
                if (faulty && random.nextInt(4) == 0) {
                    final SiteMachine crashed = random.nextBoolean() ? machines.get(generation.state.primary()) : any();
                    crashed.restart();
                    crashed.server.off = true;
                }
            }
        }
    }

    private static boolean canReplacePrimary(Generation generation, Set<Integer> voters) {
        final Set<Integer> others = new HashSet<>(voters);
        others.remove(generation.state.primary());
        return new Rules().mayGrant(generation.state.quorums(), others);
    }

    /* ---------- the servers ---------- */

    private void work() {
        final SiteMachine machine = any();
        final SiteMachine other = any();
        if (machine.reaches(other) && other.generation.id > machine.generation.id && random.nextInt(5) == 0) {
            if (isFenced(machine, other)) {
                machine.enter(other.generation);
            }
        } else if (hasLeader(machine) && random.nextInt(8) == 0) {
            lead(machine);
        } else if (machine.slow && faulty && random.nextInt(10) != 0) {
            return;
        } else if (!machine.server.off && random.nextBoolean()) {
            stream(machine);
        } else if (hasLeader(machine)) {
            act(machine);
        }
    }

    /** As {@code RemovedSenders} does, the member also asks the voters that it reaches. */
    private boolean isFenced(SiteMachine member, SiteMachine sender) {
        return machines.values().stream()
                .filter(other -> member.reaches(other) && other.generation == member.generation)
                .filter(other -> other == member || member.generation.voters.contains(other.node()))
                .allMatch(other -> rules.mayFence(other.knownRemoved, SiteMachine.directory(sender.node())));
    }

    /** The address in the state leads to the primary, whatever has become of it. */
    private void stream(SiteMachine machine) {
        final SimulatedServer standby = machine.server;
        final SiteMachine source = machines.get(standby.seen.primary());
        standby.receiving = standby.follows != 0
                && source != null
                && machine.reaches(source)
                && source.server.role == Role.PRIMARY
                && source.server.end().epoch() == standby.follows;
        if (standby.receiving) {
            final List<Long> wal = source.server.wal;
            require(source.server.startsWith(standby.wal), "a standby streams from a server with other data");
            standby.wal.addAll(wal.subList(standby.wal.size(), wal.size()));
            source.server.confirmed.put(standby.node, (long) wal.size());
        }
    }

    private void act(SiteMachine machine) {
        final Generation generation = machine.generation;
        final SimulatedServer server = machine.server;
        server.seen = generation.state;
        machine.current = true;
        machine.learnRemovals();
        final SiteMachine primary = machines.get(generation.state.primary());
        machine.cold &= primary == null
                || !connected(machine).contains(primary)
                || !primary.server.admitted
                || primary.server.end().epoch() != generation.state.epoch();
        final ServerReport own = machine.report(machines.keySet());
        final Optional<FailoverState> accepted =
                new NewGeneration(rules).accept(generation.state, own, machine.previous, machine.copied);
        if (accepted.isPresent()) {
            events.add(machine.copied ? "copied" : "kept its data");
            generation.state = accepted.get();
        } else if (machine.copied && generation.state.orders().copies().contains(machine.node())) {
            generation.state =
                    generation.state.withOrders(generation.state.orders().withCopy(machine.node(), false));
        } else {
            carryOut(new ServerDecision(rules).next(generation.state, own, false), machine, own);
        }
    }

    private void carryOut(Desired desired, SiteMachine machine, ServerReport own) {
        final SimulatedServer server = machine.server;
        final FailoverState state = machine.generation.state;
        machine.activity = desired.activity();
        server.promised = desired.promised();
        server.follows = desired.action() == Desired.Action.FOLLOW ? server.promised : 0;
        switch (desired.action()) {
            case FOLLOW -> follow(machine);
            case PROMOTE -> promote(machine);
            case DEMOTE -> machine.restart();
            case HAND_OVER -> handOver(machine);
            case REWIND, COPY ->
                copy(
                        machine,
                        desired.action() == Desired.Action.COPY ? ReplacedFiles.end(state, own) : Optional.empty());
            default -> {
                if (own.leads(state.epoch()) && state.primary() == server.node) {
                    serve(machine, own);
                }
            }
        }
    }

    private void follow(SiteMachine machine) {
        machine.server.ownWal = 0;
        if (machine.server.receiving) {
            machine.copied = false;
            machine.replaced.removeIf(old -> ReplacedFiles.mayDelete(machine.generation.state, old.end()));
        }
    }

    private void promote(SiteMachine machine) {
        final SimulatedServer server = machine.server;
        require(server.startsWith(machine.generation.acknowledged), "commits lost by a promotion");
        server.promoting = server.promised;
        server.endPromotion();
        server.wal.set(server.wal.size() - 1, record(machine));
        machine.copied = false;
    }

    /** Records of two generations differ, also on the same timeline. */
    private long record(SiteMachine primary) {
        final long number = List.copyOf(generations.keySet()).indexOf(primary.generation.id);
        return number << GENERATION_SHIFT | primary.server.end().epoch();
    }

    private void handOver(SiteMachine primary) {
        final long epoch = primary.server.end().epoch();
        primary.server.wal.add(record(primary));
        for (SiteMachine standby : connected(primary)) {
            stream(standby);
            if (standby.server.receiving) {
                standby.server.ended = epoch;
            }
        }
        primary.restart();
    }

    private void copy(SiteMachine machine, Optional<WalEnd> kept) {
        final FailoverState state = machine.generation.state;
        final SiteMachine source = machines.get(state.primary());
        if (connected(machine).contains(source)
                && source.server.role == Role.PRIMARY
                && source.server.end().epoch() == state.epoch()) {
            final List<Long> old = List.copyOf(machine.server.wal);
            require(
                    !state.orders().recovery().isPending(machine.node()) || kept.equals(Optional.of(WalEnd.EMPTY)),
                    "the files of an old generation can be deleted");
            kept.ifPresent(end -> machine.replaced.add(new SiteMachine.Replaced(old, end)));
            machine.server.copy(source.server);
            machine.restart();
            machine.copied = true;
        }
    }

    /** Chooses the quorum as {@code FailoverPrimary} does, and lets clients write. */
    private void serve(SiteMachine machine, ServerReport own) {
        final Generation generation = machine.generation;
        final SimulatedServer primary = machine.server;
        primary.confirmed
                .keySet()
                .removeIf(node -> !machines.get(node).server.receiving || !machine.reaches(machines.get(node)));
        final Set<Integer> standbys = new HashSet<>(primary.confirmed.keySet());
        standbys.retainAll(generation.voters);
        standbys.removeIf(generation.state::isPassive);
        standbys.removeAll(generation.state.orders().copies());
        if (primary.counting.quorum() != null && primary.counting.since() == PrimaryQuorum.Counting.PENDING) {
            primary.counting = new PrimaryQuorum.Counting(primary.counting.quorum(), primary.wal.size());
        }
        final PrimaryQuorum.Step step = new PrimaryQuorum(rules)
                .next(generation.state, machine.report(machines.keySet()), primary.counting, standbys, 0);
        step.change().ifPresent(next -> generation.state = next);
        if (!step.countBy().equals(primary.counting.quorum())) {
            primary.counting = new PrimaryQuorum.Counting(step.countBy(), PrimaryQuorum.Counting.PENDING);
        }
        primary.admitted |= step.admit();
        if (own.serving().admitted()) {
            acknowledge(generation, primary);
            if (generation.state.lastOutageUnknown()) {
                generation.state = generation.state.withOutage(0);
            }
            if (random.nextInt(4) == 0) {
                primary.wal.add(record(machine));
            }
        }
    }

    private void acknowledge(Generation generation, SimulatedServer primary) {
        final CommitQuorum quorum = primary.counting.quorum();
        final long confirming = quorum.servers().stream()
                .filter(node -> primary.confirmed.getOrDefault(node, 0L) == primary.wal.size())
                .count();
        if (confirming >= quorum.copies()) {
            require(primary.startsWith(generation.acknowledged), "commits lost");
            generation.acknowledged = List.copyOf(primary.wal);
        }
    }

    /** One generation, one primary, and only the active site votes. */
    private boolean isWhole() {
        final Generation generation = machines.get(1).generation;
        final FailoverState state = generation.state;
        final SiteMachine primary = machines.get(state.primary());
        if (primary == null
                || !primary.server.admitted
                || !state.orders().sites().target().isEmpty()
                || state.orders().successor() != 0) {
            return false;
        }
        final Set<Integer> active = state.orders().sites().members(primary.site);
        return state.orders().sites().names().keySet().equals(members(generation))
                && active.containsAll(generation.voters)
                && (active.size() < 3 || generation.voters.equals(active))
                && members(generation).stream()
                        .map(machines::get)
                        .allMatch(machine -> machine.generation == generation
                                && (machine == primary
                                        || (machine.server.receiving && machine.server.follows == state.epoch()))
                                && machine.server.startsWith(generation.acknowledged));
    }
}
