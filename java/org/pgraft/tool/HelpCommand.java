package org.pgraft.tool;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.ExitStatus;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.Parameters;

/** {@code pgraft help}. Unlike the command of picocli, it also finds the commands of a group. */
@Command(name = "help", header = "Show the help of a command.")
public final class HelpCommand implements Action {
    @Parameters(paramLabel = "COMMAND", description = "For example: pooler setup. Default: list all commands.")
    private List<String> words = new ArrayList<>();

    @Override
    public void run(Output out) {
        CommandLine command = Pgraft.definition(words.toArray(String[]::new));
        for (String word : words) {
            command = command.getSubcommands().get(word);
            if (command == null) {
                throw ToolException.usage("unknown command: \"" + word + "\"", "See pgraft help.");
            }
        }
        show(command, out);
    }

    static void show(CommandLine command, Output out) {
        final Map<String, String> statuses = new LinkedHashMap<>();
        for (ExitStatus status : ExitStatus.values()) {
            statuses.put(Integer.toString(status.code()), status.meaning());
        }
        command.getCommandSpec()
                .usageMessage()
                .width(100)
                .longOptionsMaxWidth(30)
                .abbreviateSynopsis(true)
                .sortOptions(false)
                .synopsisHeading("%nUsage: ")
                .descriptionHeading("%n")
                .parameterListHeading("%nArguments:%n")
                .optionListHeading("%nOptions:%n")
                .commandListHeading("%nCommands:%n")
                .exitCodeListHeading("%nExit status:%n")
                .exitCodeList(statuses);
        if (command.getParent() == null) {
            command.getCommandSpec().usageMessage().commandListHeading("");
            command.getHelpSectionMap()
                    .put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, help -> groups(help.commandSpec()));
        }
        final String text = command.setSeparator(" ").getUsageMessage(CommandLine.Help.Ansi.OFF);
        text.lines().forEach(out::say);
        out.field("help", text);
    }

    private static String groups(CommandSpec program) {
        final StringBuilder text = new StringBuilder();
        for (CommandGroup group : CommandGroup.ALL) {
            text.append("\n" + group.title() + ":\n");
            group.in(program)
                    .forEach(command -> text.append("  %-10s  %s\n"
                            .formatted(command.name(), command.usageMessage().header()[0])));
        }
        return text.toString();
    }
}
