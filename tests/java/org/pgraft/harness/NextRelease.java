package org.pgraft.harness;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** The release to which a test upgrades: that of {@code NEXT_PG_CONFIG}, or else the running one again. */
public record NextRelease(String number, String programs) {
    private static final String OTHER = System.getProperty("pgraft.test.next", "");

    public static boolean differs() {
        return !OTHER.isEmpty() && BackendKind.current() != BackendKind.CONTAINERS;
    }

    public static NextRelease of(NodeHost host) {
        return of(host.binaries(), host::run);
    }

    /** For tests that need another release: by default the next one, but at least 17. Skips the test without one. */
    public static NextRelease other(NodeHost host) {
        if (differs()) {
            return of(host);
        }
        int number = Math.max(17, Integer.parseInt(of(host).number()) + 1);
        Optional<String> directory = OtherRelease.directory(number);
        assumeTrue(directory.isPresent(), "needs another release; set NEXT_PG_CONFIG");
        return new NextRelease(String.valueOf(number), directory.orElseThrow() + "/bin");
    }

    /** For servers on this machine. */
    public static NextRelease local() {
        return of(Build.plain().binaries(), command -> Command.run(List.of(command)));
    }

    private static NextRelease of(String running, Function<String[], Output> shell) {
        String programs = differs() ? OTHER : running;
        String version = shell.apply(new String[] {programs + "/postgres", "--version"})
                .orFail("postgres")
                .text();
        return new NextRelease(version.replaceFirst("(?s)\\D*(\\d+).*", "$1"), programs);
    }

    /** The arguments of {@code pgraft}. */
    public String[] upgrade(String... options) {
        return Stream.concat(Stream.of("upgrade", number, "--programs=" + programs), Stream.of(options))
                .toArray(String[]::new);
    }
}
