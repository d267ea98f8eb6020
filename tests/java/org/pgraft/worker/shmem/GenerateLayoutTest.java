package org.pgraft.worker.shmem;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.worker.shmem.Headers.PgraftStandby;

/** A change of the C headers reaches Java, or stops the build. The tests change a copy of the headers. */
final class GenerateLayoutTest {
    private static final String FINGERPRINT = Long.toHexString(Headers.FINGERPRINT);

    @TempDir
    static Path generator;

    @TempDir
    Path work;

    @BeforeAll
    static void compileGenerator() throws Exception {
        assertEquals("", compile(Path.of("native/shmem/GenerateLayout.java"), generator));
    }

    @BeforeEach
    void copyHeaders() throws IOException {
        try (DirectoryStream<Path> headers = Files.newDirectoryStream(Path.of("native/shmem"), "*.h")) {
            for (Path header : headers) {
                Files.copy(header, work.resolve(header.getFileName()));
            }
        }
    }

    @Test
    void when_only_a_comment_changes_then_jar_and_library_still_match() throws Exception {
        generateAfter("int64 flushed;", "/* int64 other; */ int64 flushed;");

        assertTrue(Files.readString(javaFile()).contains(FINGERPRINT));
        assertTrue(Files.readString(cFile()).contains(FINGERPRINT));
        assertEquals("", compile(javaFile(), work));
    }

    @Test
    void when_a_field_is_added_then_the_next_ones_move_and_an_older_jar_does_not_match() throws Exception {
        generateAfter("int64 flushed;", "int32 added; int64 flushed;");

        final String java = Files.readString(javaFile());
        final String c = Files.readString(cFile());
        final int moved = PgraftStandby.FLUSHED + Long.BYTES;
        assertTrue(java.contains(" ADDED_INT = " + PgraftStandby.FLUSHED + ";"));
        assertTrue(java.contains(" FLUSHED = " + moved + ";"));
        assertTrue(c.contains("StaticAssertDecl(offsetof(PgraftStandby, flushed) == " + moved + ","));
        assertFalse(c.contains(FINGERPRINT));
    }

    @Test
    void when_an_enum_is_reordered_then_java_follows_and_an_older_jar_does_not_match() throws Exception {
        change("PGRAFT_SERVER_PRIMARY = 0", "PGRAFT_SERVER_STANDBY = 0");
        generateAfter("PGRAFT_SERVER_STANDBY = 1", "PGRAFT_SERVER_PRIMARY = 1");

        assertTrue(Files.readString(javaFile()).contains("case PRIMARY -> 1;"));
        assertFalse(Files.readString(cFile()).contains(FINGERPRINT));
    }

    @Test
    void when_only_the_c_enum_has_a_name_then_java_does_not_compile() throws Exception {
        generateAfter("PGRAFT_SERVER_FAILED = 2", "PGRAFT_SERVER_FAILED, PGRAFT_SERVER_ASLEEP");

        final String errors = compile(javaFile(), work);
        assertTrue(errors.contains("ASLEEP"), errors);
    }

    @Test
    void when_only_the_java_enum_has_a_name_then_java_does_not_compile() throws Exception {
        generateAfter("PGRAFT_SERVER_FAILED = 2", "");

        final String errors = compile(javaFile(), work);
        assertTrue(errors.contains("needs the same names as PgraftServerRole in C"), errors);
    }

    @Test
    void when_a_field_has_an_unknown_type_then_the_build_stops() {
        assertRejected("int64 flushed;", "bool flushed;", List.of("PgraftStandby", "bool flushed"));
    }

    @Test
    void when_an_enum_has_a_gap_then_the_build_stops() {
        assertRejected("PGRAFT_SERVER_FAILED = 2", "PGRAFT_SERVER_FAILED = 3", List.of("PgraftServerRole", "gaps"));
    }

    private void assertRejected(String before, String after, List<String> words) {
        final String message = assertThrows(InvocationTargetException.class, () -> generateAfter(before, after))
                .getCause()
                .getMessage();
        assertTrue(words.stream().allMatch(message::contains), message);
    }

    private void change(String before, String after) throws IOException {
        final Path header = work.resolve("failover_page.h");
        final String text = Files.readString(header);
        assertTrue(text.contains(before), before);
        Files.writeString(header, text.replace(before, after));
    }

    private void generateAfter(String before, String after) throws Exception {
        change(before, after);
        final String[] directories = {work.toString(), work.toString(), work.toString()};
        try (URLClassLoader loader =
                new URLClassLoader(new URL[] {generator.toUri().toURL()})) {
            loader.loadClass("GenerateLayout").getMethod("main", String[].class).invoke(null, (Object) directories);
        }
    }

    private Path javaFile() {
        return work.resolve("org/pgraft/worker/shmem/Headers.java");
    }

    private Path cFile() {
        return work.resolve("generated_layout.h");
    }

    /** Returns the errors of the compiler. */
    private static String compile(Path source, Path classes) throws Exception {
        final Path engine = Path.of(Headers.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        final ByteArrayOutputStream errors = new ByteArrayOutputStream();
        final int status = ToolProvider.getSystemJavaCompiler()
                .run(null, null, errors, "-cp", engine.toString(), "-d", classes.toString(), source.toString());
        return status == 0 ? "" : "failed: " + errors;
    }
}
