package org.pgraft.shared.credentials;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which certificates a member replaces by its own. */
final class ImageCertificateTest {
    private static final Duration VALIDITY = Duration.ofDays(1);

    @TempDir
    Path directory;

    @Test
    void when_a_file_is_a_link_or_a_copy_then_it_is_recognized() throws IOException {
        CertifiedKey shared = Generation.create().root();
        ImageCertificate image = new ImageCertificate(write("snakeoil.pem", shared.certificate()));

        assertTrue(image.isIn(image.original()));
        assertTrue(image.isIn(Files.createSymbolicLink(directory.resolve("link.crt"), image.original())));
        assertTrue(image.isIn(write("copy.pem", shared.key() + shared.certificate())));
    }

    @Test
    void when_the_operator_has_installed_a_certificate_then_it_stays_even_under_the_old_name() throws IOException {
        CertifiedKey selfSigned = Generation.create().root();
        CertifiedKey issued = Certificates.member(selfSigned, "db1", List.of("db1"), VALIDITY);
        ImageCertificate image = new ImageCertificate(write("snakeoil.pem", issued.certificate()));

        assertFalse(image.isIn(image.original()));
        assertFalse(image.isIn(write("own.crt", selfSigned.certificate())));
        assertFalse(image.isIn(directory.resolve("missing.crt")));
    }

    private Path write(String name, String text) throws IOException {
        return Files.writeString(directory.resolve(name), text);
    }
}
