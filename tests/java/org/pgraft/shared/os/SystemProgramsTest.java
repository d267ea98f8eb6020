package org.pgraft.shared.os;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** pgraft runs only the programs that Install lists, and notices if one is missing. */
final class SystemProgramsTest {
    /** The first word of a command in Java. */
    private static final Pattern STARTED = Pattern.compile("(?:Program\\.of|Programs\\.(?:run|find)|new ProcessBuilder"
            + "|\\.through|command\\(\\)\\.addAll|> (?:command|search) =)"
            + "(?:[\\s(]|0,|(?:List|Stream)\\.(?:of|concat)|new ArrayList<>)+\"(?:/[\\w/]+/)?([\\w-]+)\"");

    /** This test cannot parse scripts, so it looks for the programs that they are likely to use. */
    private static final Pattern IN_SCRIPT = Pattern.compile("(?m)(?:^|[|;&(!]|\\b(?:exec|if|then|do)) *\\t*("
            + "awk|basename|cat|chmod|chown|cmp|cp|curl|cut|date|dd|df|diff|dirname|du|env|find|flock|getent|grep|gzip"
            + "|head|hostname|id|install|ionice|ip|jq|ln|ls|lsof|mkdir|mktemp|mv|nice|nohup|od|openssl|paste|perl|pgrep"
            + "|pkill|ps|python3|readlink|realpath|rm|rmdir|rsync|runuser|sed|seq|setpriv|setsid|sleep|sort|ss|stat|su"
            + "|sudo|sync|tail|tar|tee|timeout|touch|tr|uname|uniq|wc|xargs) [-\"'$/\\w]");

    private static final Pattern TEXT = Pattern.compile("(?s)\"\"\"(.*?)\"\"\"|\"((?:[^\"\\\\\n]|\\\\.)*+)\"");

    private static List<Path> files(String directory, String names) throws IOException {
        try (Stream<Path> files = Files.walk(Path.of(directory))) {
            return files.filter(file -> file.getFileName().toString().matches(names) && Files.isRegularFile(file))
                    .toList();
        }
    }

    private static List<String> found(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(match -> match.group(1)).toList();
    }

    @Test
    void when_pgraft_runs_a_program_then_the_guide_lists_it() throws IOException {
        final Set<String> used = new TreeSet<>();
        for (Path source : files("java", ".*\\.java")) {
            final String code = Files.readString(source);
            used.addAll(found(STARTED, code));
            if (code.matches("(?s).*(Program\\.shell\\(|\"-c\",).*")) {
                TEXT.matcher(code)
                        .results()
                        .forEach(text -> used.addAll(found(IN_SCRIPT, text.group(text.group(1) == null ? 2 : 1))));
            }
        }
        for (Path script : files("packaging/installed", "\\w+")) {
            used.addAll(found(IN_SCRIPT, Files.readString(script).replaceAll("(?m)^\\s*#.*", "")));
        }
        assertTrue(used.containsAll(List.of("env", "flock", "mktemp", "sync", "useradd")), "not found in " + used);
        SystemPrograms.NEEDED.forEach(need -> used.add(need.split(" ")[0]));

        final String guide = Files.readString(Path.of("docs/how-to/install.md"))
                .replaceFirst("(?s).*## Required programs(.*?)\n## .*", "$1");
        used.removeIf(name -> guide.contains("`" + name + "`"));
        assertEquals(Set.of(), used, "add them to docs/how-to/install.md, and for servers to SystemPrograms");
    }

    @Test
    void when_all_programs_are_installed_then_there_is_no_problem() throws Exception {
        assertEquals(
                Optional.empty(),
                SystemPrograms.problem(Program.of(SystemPrograms.check()).lines()));
    }

    @Test
    void when_a_program_is_missing_or_too_old_then_the_message_names_it(@TempDir Path path) throws Exception {
        for (String need : SystemPrograms.NEEDED) {
            final Path program = path.resolve(need.split(" ")[0]);
            Files.writeString(program, need.startsWith("env ") ? "#!/bin/sh\nexit 125\n" : "#!/bin/sh\n");
            Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwx------"));
        }
        Files.delete(path.resolve("flock"));
        assertEquals(
                Optional.of("required programs are missing or too old: env --default-signal, flock"),
                SystemPrograms.problem(Program.of(SystemPrograms.check())
                        .with("PATH", path.toString())
                        .lines()));
    }
}
