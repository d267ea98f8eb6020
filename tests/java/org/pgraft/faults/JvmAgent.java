package org.pgraft.faults;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.pgraft.harness.Await;
import org.pgraft.harness.Output;
import org.pgraft.harness.TestNode;

/** Injects faults into the JVM of a node. The JVMTI agent in tests/faults/jvm/agent.c is loaded when the JVM starts. */
public final class JvmAgent {
    // the rename ensures that the agent reads complete commands only
    private static final String SEND = """
        rm -f "$1/answer" && printf '%s\\n' "$2" > "$1/command.new" && mv "$1/command.new" "$1/command"
        """;

    private final TestNode node;
    private final String directory;

    private JvmAgent(TestNode node) {
        node.expectFailure();
        this.node = node;
        this.directory = node.host().directory() + "/agent";
    }

    /** Installs the agent in a node that has not been started yet. */
    public static JvmAgent install(TestNode node) throws IOException {
        JvmAgent agent = new JvmAgent(node);
        // the headers are the same in all supported versions
        String headers = node.host()
                .run(
                        "sh",
                        "-c",
                        "for jdk in \"$JAVA_HOME\" /usr/lib/jvm/*; do [ ! -f \"$jdk/include/jvmti.h\" ] || { echo"
                                + " \"$jdk/include\"; exit 0; }; done; exit 1")
                .orFail("searching for the headers of a JDK")
                .text()
                .strip();
        String library = node.compile(
                "tests/faults/jvm/agent.c",
                "agent.so",
                "-shared",
                "-fPIC",
                "-I" + headers,
                "-I" + headers + "/linux",
                "-lpthread");
        node.host().run("mkdir", agent.directory).orFail("mkdir");
        node.set("pgraft.jvm_options", "-agentpath:" + library + "=" + agent.directory);
        return agent;
    }

    /** Delays all following starts of the JVM. */
    public void delayStarts(int seconds) {
        node.host()
                .run("sh", "-c", "echo \"$1\" > \"$2/delay\"", "sh", Integer.toString(seconds), directory)
                .orFail("echo");
    }

    /** Names of all Java threads except the agent's own. */
    public List<String> threads() throws InterruptedException {
        return request("threads")
                .lines()
                .filter(name -> !name.equals("fault injection"))
                .sorted()
                .toList();
    }

    /**
     * Throws an error of the virtual machine in a thread. The worker then restarts, even if a library catches it.
     * Returns false if the thread does not exist.
     */
    public boolean throwErrorIn(String thread) throws InterruptedException {
        node.host().run("rm", "-f", directory + "/events").orFail("rm");
        return request("throw " + thread).equals("0");
    }

    /** Throws another error in a thread. Returns false if the thread does not exist. */
    public boolean failIn(String thread) throws InterruptedException {
        return request("fail " + thread).equals("0");
    }

    /** Where the error of {@link #throwErrorIn} was thrown and caught; empty if it was not thrown yet. */
    public Optional<String> thrownError() {
        Output events = node.host().run("cat", directory + "/events");
        return events.status() != 0
                ? Optional.empty()
                : events.text()
                        .lines()
                        .filter(line -> line.startsWith("thrown "))
                        .findFirst();
    }

    /** Suspends a thread until the JVM exits. Returns false if the thread does not exist. */
    public boolean suspend(String thread) throws InterruptedException {
        return request("suspend " + thread).equals("0");
    }

    /** Fills the heap and keeps it full. Returns the number of bytes allocated at first. */
    public long exhaustHeap() throws InterruptedException {
        return Long.parseLong(request("exhaust"));
    }

    /** Releases the heap. Has no effect if the worker has restarted. */
    public void releaseHeap() {
        send("release");
    }

    /** Ends the JVM with {@code System.exit}, or with {@code Runtime.halt}. */
    public void exit(boolean orderly) {
        send(orderly ? "exit" : "halt");
    }

    /** Prevents the process from opening files and connections for a time. Returns immediately. */
    public void exhaustDescriptors(int seconds) {
        send("descriptors " + seconds);
    }

    /** Whether opening a file failed during that time. The answer is available afterwards. */
    public boolean descriptorsWereExhausted() {
        return node.host().run("cat", directory + "/answer").text().strip().equals("exhausted");
    }

    private String request(String command) throws InterruptedException {
        send(command);
        return Await.value(
                        "the agent of " + node + " responds to " + command,
                        () -> node.host().run("cat", directory + "/answer"),
                        answer -> answer.status() == 0)
                .text()
                .strip();
    }

    private void send(String command) {
        node.host().run("sh", "-c", SEND, "sh", directory, command).orFail("sending a command to the agent");
    }
}
