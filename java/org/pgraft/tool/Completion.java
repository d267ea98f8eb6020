package org.pgraft.tool;

import java.util.List;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Model.PositionalParamSpec;

/** The completion for Bash. picocli creates it; this class adds the names of the members of a sandbox. */
final class Completion {
    private static final String PLACEHOLDER = "@members@";
    private static final String ADDITIONS = """

        # The function above would also take the value of an option for a command.
        CompWordsContainsArray() {
          [ "$COMP_CWORD" -gt $# ] && [ "${COMP_WORDS[*]:1:$#}" = "$*" ]
        }

        _pgraft_members() {
          local i directory=${XDG_STATE_HOME:-$HOME/.local/state}/pgraft
          [ "$EUID" -ne 0 ] || directory=/var/lib/pgraft
          directory=${PGRAFT_SANDBOX:-$directory}
          for i in "${!COMP_WORDS[@]}"; do
            [ "${COMP_WORDS[i]}" != --dir ] || directory=${COMP_WORDS[i + 1]/#\\~/$HOME}
          done
          sed -nE 's/^node=([[:alnum:]]+) .*/\\1/p' "$directory/cluster.conf" 2>/dev/null
        }
        """;

    private Completion() {}

    static String script() {
        final CommandLine program = Pgraft.definition();
        Manual.commands(program.getCommandSpec()).forEach(command -> {
            for (PositionalParamSpec parameter : List.copyOf(command.positionalParameters())) {
                if (parameter.paramLabel().matches("NAME|NODE")
                        && !command.qualifiedName().startsWith("pgraft config")) {
                    command.remove(parameter)
                            .add(parameter.toBuilder()
                                    .index(parameter.index().toString())
                                    .completionCandidates(List.of(PLACEHOLDER))
                                    .build());
                }
            }
        });
        return AutoComplete.bash("pgraft", program).replace('"' + PLACEHOLDER + '"', "$(_pgraft_members)") + ADDITIONS;
    }
}
