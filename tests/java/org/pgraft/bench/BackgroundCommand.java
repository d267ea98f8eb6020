package org.pgraft.bench;

import java.util.ArrayList;
import java.util.List;
import org.pgraft.harness.TestNode;

/** A program on a node that can take longer than other commands may. Each node runs one at a time. */
record BackgroundCommand(TestNode node) {
    private static final long CHECK_MILLIS = 500;

    private static final String START = """
            files=$1
            shift
            rm -f "$files.status"
            setsid sh -c '"$@"; echo $? > "$0.status"' "$files" "$@" > "$files.out" 2>&1 &
            """;

    static BackgroundCommand start(TestNode node, List<String> program) {
        BackgroundCommand started = new BackgroundCommand(node);
        List<String> command = new ArrayList<>(List.of("sh", "-c", START, "sh", started.files()));
        command.addAll(program);
        node.host().run(command.toArray(String[]::new)).orFail("starting " + program);
        return started;
    }

    /** Waits until the program has succeeded. */
    void await() throws InterruptedException {
        while (!hasEnded()) {
            Thread.sleep(CHECK_MILLIS);
        }
        if (!status().equals("0")) {
            throw new IllegalStateException("the program has failed:\n" + output());
        }
    }

    boolean hasEnded() {
        return !status().isEmpty();
    }

    private String status() {
        return node.host()
                .run("sh", "-c", "cat \"$1.status\" 2>/dev/null", "sh", files())
                .text()
                .strip();
    }

    String output() {
        return node.host().run("cat", files() + ".out").text();
    }

    private String files() {
        return node.host().directory() + "/background";
    }
}
