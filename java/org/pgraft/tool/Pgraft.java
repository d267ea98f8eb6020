package org.pgraft.tool;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.pgraft.shared.version.LaterVersionException;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cli.YesOption;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.ToolFiles;
import org.pgraft.tool.sandbox.ContainerLoginCommand;
import org.pgraft.tool.sandbox.ContainerSetupCommand;
import org.pgraft.tool.sql.Session;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;

/** Parses the command line, runs the command, and reports its result. */
@Command(
        name = "pgraft",
        header = "Set up and operate a pgraft cluster.",
        description = {
            "Options follow the command. To see them, run pgraft help COMMAND.",
            "The names of a preview can change in a minor release. All others are stable."
        })
public final class Pgraft {
    /** The commands that change nothing. All others accept --yes, and have the field {@code changed}. */
    private static final Set<String> READING = Set.of(
            "status",
            "watch",
            "doctor",
            "history",
            "help",
            "config show",
            "config history",
            "monitoring prometheus",
            "snapshot verify",
            "sandbox status",
            "sandbox psql",
            "sandbox logs");

    @Option(
            names = "--json",
            scope = CommandLine.ScopeType.INHERIT,
            description = "Print the result as one JSON object.")
    boolean json;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            scope = CommandLine.ScopeType.INHERIT,
            description = "Show this help.")
    boolean help;

    @Option(
            names = {"-V", "--version"},
            versionHelp = true,
            description = "Show the version.")
    boolean version;

    private Pgraft() {}

    /** All commands by their names, in the order of the help. */
    private static Map<String, Class<?>> commands() {
        final Map<String, Class<?>> commands = new LinkedHashMap<>();
        CommandGroup.ALL.forEach(
                group -> group.commands().forEach(each -> commands.put(each.getKey(), each.getValue())));
        commands.put("container-setup", ContainerSetupCommand.class);
        commands.put("container-login", ContainerLoginCommand.class);
        return commands;
    }

    /**
     * The definition of the command line. picocli needs time for each command, so it gets only the first one in the
     * arguments, or else all.
     */
    public static CommandLine definition(String... arguments) {
        final Map<String, Class<?>> commands = commands();
        Stream.of(arguments)
                .filter(argument -> !argument.equals("--json"))
                .findFirst()
                .filter(commands::containsKey)
                .ifPresent(name -> commands.keySet().retainAll(Set.of(name)));
        final CommandLine line = new CommandLine(new Pgraft());
        commands.forEach(line::addSubcommand);
        Manual.commands(line.getCommandSpec())
                .filter(command -> canChange(command) && command.findOption("--yes") == null)
                .forEach(command -> command.addMixin("yes", CommandSpec.forAnnotatedObject(new YesOption())));
        return line.setExpandAtFiles(false).setCaseInsensitiveEnumValuesAllowed(true);
    }

    private static String name(CommandSpec command) {
        return command.qualifiedName().replaceFirst("^pgraft ", "");
    }

    private static boolean canChange(CommandSpec command) {
        return command.userObject() instanceof Action
                && !command.usageMessage().hidden()
                && !READING.contains(name(command));
    }

    public static void main(String[] arguments) throws InterruptedException {
        ToolFiles.configureJna();
        Session.forbidRoot();
        // also for errors in the command line
        final Output out = new Output(List.of(arguments).contains("--json"));
        try {
            System.exit(run(out, arguments).code());
        } catch (ToolException e) {
            out.error(e);
            System.exit(e.status().code());
        }
    }

    static ExitStatus run(Output out, String... arguments) throws InterruptedException {
        try {
            final CommandLine.ParseResult parsed = definition(arguments).parseArgs(arguments);
            if (parsed.isVersionHelpRequested()) {
                final String version = Pgraft.class.getPackage().getImplementationVersion();
                out.say("pgraft " + version);
                out.field("version", version);
                out.flush();
                return ExitStatus.SUCCESS;
            }
            final List<CommandLine> path = parsed.asCommandLineList();
            final CommandLine command = path.getLast();
            if (path.stream().anyMatch(CommandLine::isUsageHelpRequested)
                    || !(command.getCommand() instanceof Action action)) {
                HelpCommand.show(command, out);
                out.flush();
                return ExitStatus.SUCCESS;
            }
            checkAvailable(command);
            out.field("command", name(command.getCommandSpec()));
            if (canChange(command.getCommandSpec())) {
                out.field("changed", false);
            }
            action.run(out);
            out.flush();
            return action.status();
        } catch (CommandLine.ParameterException e) {
            throw ToolException.usage(
                    e.getMessage(), "See " + e.getCommandLine().getCommandSpec().qualifiedName() + " --help.");
        } catch (IOException e) {
            throw describe(e);
        } catch (UncheckedIOException e) {
            throw describe(e.getCause());
        } catch (UnsatisfiedLinkError e) {
            throw ToolException.failed("could not load a library", "Install libpq; on Debian, the package libpq5.")
                    .withDetail(e.getMessage());
        }
    }

    private static void checkAvailable(CommandLine command) {
        if (command.getCommand().getClass().getPackageName().matches(".*\\.(sandbox|setup)")
                && !ToolFiles.areComplete()) {
            throw ToolException.failed(
                    command.getCommandSpec().qualifiedName() + " is not part of the package pgraft-pooler",
                    "Install the package for the server, for example postgresql-17-pgraft.");
        }
    }

    private static ToolException describe(IOException error) {
        if (error instanceof LaterVersionException) {
            return ToolException.failed(
                    error.getMessage(), "Install the version of pgraft that the members run, and repeat the command.");
        }
        if (error instanceof AccessDeniedException) {
            return ToolException.failed(
                    "the user " + Account.current().name() + " has no permission for " + error.getMessage(),
                    "Correct the owner or the permissions, and repeat the command.");
        }
        return ToolException.failed(
                error instanceof NoSuchFileException
                        ? error.getMessage() + " does not exist"
                        : Objects.toString(error.getMessage(), error.toString()),
                "Remove this cause, and repeat the command.");
    }
}
