package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.pgraft.fauxdb.harness.Programs;

/** The stories of {@link CompleteDumpTest} with the real tool. */
@Tag("long")
class MongodumpTest extends CompleteDumpTest {
    private static final Pattern DUMPED =
            Pattern.compile("done dumping (\\S+) \\((\\d+) doc|not dumping data for (\\S+) because it is a view");

    @Override
    protected List<String> dump(String user) {
        String output = Programs.run(List.of(
                "sh",
                "-c",
                "out=$(mktemp -d); trap 'rm -r $out' EXIT; \"$0\" \"$1\" -vv --out=$out",
                Programs.mongoTool("mongodump"),
                SERVER.uri().replace("//", "//" + user + ":secret@") + "?appName=other"));
        return DUMPED.matcher(output)
                .results()
                .map(found -> found.group(1) == null ? found.group(3) : found.group(1) + " " + found.group(2))
                .map(name -> name.replace(victim, "shop"))
                .distinct()
                .sorted()
                .toList();
    }

    @Override
    protected void assertDumpFails(String user, String reason) {
        String output = assertThrows(AssertionError.class, () -> dump(user)).getMessage();
        assertTrue(output.contains(reason), output);
    }
}
