package org.pgraft.tool.machine;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.pgraft.tool.cli.ToolException;

/**
 * A second process that stays root when the tool gives up root. Before that, a command chooses the {@link Steps} that
 * it may need; most need none, and have no helper. The two processes share only two pipes. The helper ends with the
 * tool, and is only a waiting shell until the first request.
 *
 * <p>If another user has started the tool, it runs the steps itself. Called by the main thread only.
 */
public final class RootHelper {
    /** The scope can contain the text of private files, so it is not on the command line. */
    private static final String SCOPE = "PGRAFT_HELPER_SCOPE";

    private static final int WORDS_MAX = 32;
    private static final int WORD_BYTES_MAX = 4 << 20;

    private static Class<? extends Steps> allowed;
    private static List<String> scope;
    private static Steps own;
    private static Process helper;
    private static boolean awake;

    /**
     * What root does for a command. A class has a public constructor for the {@link Account} that the tool has become,
     * and the list of texts that is its scope. Root has chosen both. An attacker may have chosen each request.
     */
    public interface Steps {
        /** Checks a request, carries it out, and returns its result. */
        String run(String step, List<String> arguments) throws IOException, InterruptedException;
    }

    private RootHelper() {}

    /** Chooses the steps of this command. Call it before {@link Account#become}. */
    public static void allow(Class<? extends Steps> steps, Object... trustedScope) {
        allowed = steps;
        scope = Stream.of(trustedScope).map(Object::toString).toList();
    }

    static void start(Account user) throws IOException {
        if (allowed == null) {
            return;
        }
        final ProcessBuilder builder = new ProcessBuilder(
                "/bin/sh",
                "-c",
                "read -r _ && exec \"$@\"",
                "pgraft-helper",
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-XX:+DisableAttachMechanism",
                "-XX:+ErrorFileToStderr",
                "-XX:+DisplayVMOutputToStderr",
                "-Xlog:disable",
                "--enable-native-access=ALL-UNNAMED",
                "-Djava.io.tmpdir=" + System.getProperty("java.io.tmpdir"),
                "-cp",
                System.getProperty("java.class.path"),
                RootHelper.class.getName(),
                allowed.getName(),
                Integer.toString(user.uid()));
        final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        send(bytes, scope);
        builder.environment().put(SCOPE, Base64.getEncoder().encodeToString(bytes.toByteArray()));
        // An editor could read files in the present directory.
        helper = builder.directory(new File("/"))
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        Runtime.getRuntime().addShutdownHook(new Thread(RootHelper::stop));
    }

    /** The JVM delays its exit while a thread waits for a process. */
    private static void stop() {
        try {
            helper.getOutputStream().close();
        } catch (IOException e) {
            // The helper has ended already, which the failed request has reported.
        }
    }

    /** Requests a step, and waits for its result. */
    public static String call(String step, Object... arguments) throws IOException, InterruptedException {
        final List<String> words = Stream.of(arguments).map(Object::toString).toList();
        if (helper == null) {
            if (own == null) {
                own = create(allowed.getName(), Account.current(), scope);
            }
            return own.run(step, words);
        }
        final List<String> reply;
        try {
            if (!awake) {
                helper.getOutputStream().write('\n');
                awake = true;
            }
            send(
                    helper.getOutputStream(),
                    Stream.concat(Stream.of(step), words.stream()).toList());
            reply = receive(helper.getInputStream());
        } catch (IOException e) {
            throw ToolException.failed("the process for the steps of root has ended", "Repeat the command.")
                    .withDetail("The result of the step \"" + step + "\" is unknown: " + e);
        }
        if (reply.size() > 1) {
            throw ToolException.failed(reply.get(0), reply.get(1))
                    .withDetail(reply.get(2).isEmpty() ? null : reply.get(2));
        }
        return reply.get(0);
    }

    /** The error for a request that is outside the scope. */
    public static ToolException refusal(String what) {
        return ToolException.failed(
                "root refuses " + what, "Check the owners of the files and of the service of this server.");
    }

    /** The arguments are the class of the steps, and the id of the user. */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        ToolFiles.configureJna();
        final Steps steps = create(
                arguments[0],
                Account.withId(Integer.parseInt(arguments[1])),
                receive(new ByteArrayInputStream(Base64.getDecoder().decode(System.getenv(SCOPE)))));
        try {
            while (true) {
                send(System.out, answer(steps, receive(System.in)));
            }
        } catch (EOFException e) {
            // The tool has ended.
        }
    }

    /** The result, or else the message, the hint and the detail of an error. A malformed request ends the helper. */
    private static List<String> answer(Steps steps, List<String> request) throws InterruptedException {
        try {
            return List.of(steps.run(request.get(0), request.subList(1, request.size())));
        } catch (ToolException e) {
            return List.of(e.getMessage(), e.hint(), Objects.toString(e.detail(), ""));
        } catch (IOException e) {
            return List.of(
                    "the step \"" + request.get(0) + "\" has failed",
                    "Remove the cause, and repeat the command.",
                    e.toString());
        }
    }

    private static Steps create(String name, Account user, List<String> trustedScope) {
        try {
            return Class.forName(name)
                    .asSubclass(Steps.class)
                    .getConstructor(Account.class, List.class)
                    .newInstance(user, trustedScope);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("could not create " + name, e);
        }
    }

    private static void send(OutputStream stream, List<String> words) throws IOException {
        final DataOutputStream out = new DataOutputStream(stream);
        out.writeInt(words.size());
        for (String word : words) {
            final byte[] bytes = word.getBytes(StandardCharsets.UTF_8);
            out.writeInt(bytes.length);
            out.write(bytes);
        }
        out.flush();
    }

    private static List<String> receive(InputStream stream) throws IOException {
        final DataInputStream in = new DataInputStream(stream);
        final List<String> words = new ArrayList<>();
        for (int left = size(in, WORDS_MAX); left > 0; left--) {
            final byte[] bytes = new byte[size(in, WORD_BYTES_MAX)];
            in.readFully(bytes);
            words.add(new String(bytes, StandardCharsets.UTF_8));
        }
        return words;
    }

    private static int size(DataInputStream in, int limit) throws IOException {
        final int size = in.readInt();
        if (size < 0 || size > limit) {
            throw new IOException("the message is too long");
        }
        return size;
    }
}
