package org.pgraft.tool;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.pgraft.tool.cluster.ConfirmVersionCommand;
import org.pgraft.tool.cluster.FailoverCommand;
import org.pgraft.tool.cluster.HistoryCommand;
import org.pgraft.tool.cluster.PauseCommand;
import org.pgraft.tool.cluster.RecoverCommand;
import org.pgraft.tool.cluster.ReinitCommand;
import org.pgraft.tool.cluster.RemoveCommand;
import org.pgraft.tool.cluster.RestartCommand;
import org.pgraft.tool.cluster.ResumeCommand;
import org.pgraft.tool.cluster.SnapshotCommand;
import org.pgraft.tool.cluster.StatusCommand;
import org.pgraft.tool.cluster.SwitchoverCommand;
import org.pgraft.tool.cluster.TransferCommand;
import org.pgraft.tool.cluster.WatchCommand;
import org.pgraft.tool.config.ConfigCommand;
import org.pgraft.tool.cutover.RestoreCommand;
import org.pgraft.tool.cutover.UpgradeCommand;
import org.pgraft.tool.doctor.DoctorCommand;
import org.pgraft.tool.monitoring.MonitoringCommand;
import org.pgraft.tool.pooler.PoolerCommand;
import org.pgraft.tool.sandbox.SandboxCommand;
import org.pgraft.tool.setup.DetachCommand;
import org.pgraft.tool.setup.InitCommand;
import org.pgraft.tool.setup.JoinCommand;
import org.pgraft.tool.setup.LeaveCommand;
import org.pgraft.tool.setup.MoveCommand;
import org.pgraft.tool.setup.RotateCommand;
import org.pgraft.tool.setup.TokenCommand;
import picocli.CommandLine.Model.CommandSpec;

/** The commands for one task, with their names. The help and the manual list them in this order. */
record CommandGroup(String title, List<Map.Entry<String, Class<?>>> commands) {
    static final List<CommandGroup> ALL = List.of(
            new CommandGroup(
                    "Daily operation",
                    List.of(
                            Map.entry("status", StatusCommand.class),
                            Map.entry("watch", WatchCommand.class),
                            Map.entry("doctor", DoctorCommand.class),
                            Map.entry("switchover", SwitchoverCommand.class),
                            Map.entry("config", ConfigCommand.class),
                            Map.entry("restart", RestartCommand.class),
                            Map.entry("history", HistoryCommand.class))),
            new CommandGroup(
                    "Set up the cluster and change its members",
                    List.of(
                            Map.entry("init", InitCommand.class),
                            Map.entry("join", JoinCommand.class),
                            Map.entry("token", TokenCommand.class),
                            Map.entry("leave", LeaveCommand.class),
                            Map.entry("move", MoveCommand.class),
                            Map.entry("remove", RemoveCommand.class),
                            Map.entry("pooler", PoolerCommand.class),
                            Map.entry("monitoring", MonitoringCommand.class))),
            new CommandGroup(
                    "Maintenance",
                    List.of(
                            Map.entry("pause", PauseCommand.class),
                            Map.entry("resume", ResumeCommand.class),
                            Map.entry("upgrade", UpgradeCommand.class),
                            Map.entry("confirm-version", ConfirmVersionCommand.class),
                            Map.entry("rotate", RotateCommand.class))),
            new CommandGroup(
                    "Repair and recovery",
                    List.of(
                            Map.entry("failover", FailoverCommand.class),
                            Map.entry("reinit", ReinitCommand.class),
                            Map.entry("restore", RestoreCommand.class),
                            Map.entry("recover", RecoverCommand.class),
                            Map.entry("detach", DetachCommand.class))),
            new CommandGroup(
                    "Key-value store",
                    List.of(
                            Map.entry("snapshot", SnapshotCommand.class),
                            Map.entry("transfer", TransferCommand.class))),
            new CommandGroup(
                    "Try and learn",
                    List.of(Map.entry("sandbox", SandboxCommand.class), Map.entry("help", HelpCommand.class))));

    /** The definitions of these commands. */
    Stream<CommandSpec> in(CommandSpec program) {
        return commands.stream()
                .map(command -> program.subcommands().get(command.getKey()).getCommandSpec());
    }
}
