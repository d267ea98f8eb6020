package org.pgraft.scenarios;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.harness.Command;

/** Finds the scripts of the tools, runs their functions without a server, and searches their texts. */
final class ToolScripts {
    private ToolScripts() {}

    static String script(String name) {
        return Path.of("tools", name).toAbsolutePath().toString();
    }

    /** Output of the doctor's functions. The script replaces quick(), which queries the servers. */
    static List<String> doctor(String script) {
        return Command.run(List.of("bash", "-euo", "pipefail", "-c", """
            for file in nodes failover jobs checks doctor; do . "$1/cluster_$file.sh"; done
            FORMAT=table YELLOW= PLAIN=
            """ + script, "bash", script("")))
                .orFail("doctor")
                .text()
                .lines()
                .toList();
    }

    static Set<String> found(String pattern, String text) {
        Set<String> all = new TreeSet<>();
        Matcher matcher = Pattern.compile(pattern).matcher(text);
        while (matcher.find()) {
            all.add(matcher.group(1));
        }
        return all;
    }
}
