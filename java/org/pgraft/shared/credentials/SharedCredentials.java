package org.pgraft.shared.credentials;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.pgraft.shared.version.Version;

/**
 * The credentials that all members have. A rotation takes three steps: accept a new generation, use it, and forget the
 * old one. Members that are one step apart accept each other. So a step begins when all members have taken the last
 * one, and a rotation can stop anywhere.
 *
 * @param step the number of steps since the cluster was created
 * @param accepted the generations that members accept; they use the first one
 */
public record SharedCredentials(String clusterId, long step, List<Generation> accepted) {
    private static final int STEPS = 3;

    public SharedCredentials {
        accepted = List.copyOf(accepted);
    }

    /** The credentials of a new cluster. */
    public static SharedCredentials of(String clusterId, Generation first) {
        return new SharedCredentials(clusterId, 0, List.of(first));
    }

    public Generation used() {
        return accepted.get(0);
    }

    /** The last step within its rotation: 1, 2, or 3 if the rotation is complete. */
    public int stage() {
        return Math.floorMod(step - 1, STEPS) + 1;
    }

    public boolean isRotating() {
        return stage() != STEPS;
    }

    /**
     * Cancels the rotation if a member with this fingerprint has begun another one. Neither can have continued, because
     * a member takes each step only once.
     */
    public Optional<SharedCredentials> cancelIfRival(String other) {
        return stage() == 1 && other.startsWith(step + ":") && !other.equals(fingerprint())
                ? Optional.of(new SharedCredentials(clusterId, step + 2, List.of(used())))
                : Optional.empty();
    }

    /** Takes a step. Only the first step of a rotation uses {@code fresh}. */
    public SharedCredentials next(Generation fresh) {
        return new SharedCredentials(
                clusterId,
                step + 1,
                switch ((int) (step % STEPS)) {
                    case 0 -> List.of(used(), fresh);
                    case 1 -> List.of(accepted.get(1), used());
                    default -> List.of(used());
                });
    }

    /** Identifies these credentials, and reveals no secret. */
    public String fingerprint() {
        return step + ":" + accepted.stream().map(Generation::role).collect(Collectors.joining(","));
    }

    /** Whether a member replaces the others by these. */
    public boolean replaces(SharedCredentials others) {
        return clusterId.equals(others.clusterId) && step > others.step;
    }

    /** The format of files and messages: that of {@link Properties}. */
    public byte[] encode() {
        final Properties values = new Properties();
        values.setProperty("version", Version.V1_0.toString());
        values.setProperty("cluster_id", clusterId);
        values.setProperty("step", Long.toString(step));
        for (int i = 0; i < accepted.size(); i++) {
            final Generation generation = accepted.get(i);
            values.setProperty("root_certificate." + i, generation.root().certificate());
            values.setProperty("root_key." + i, generation.root().key());
            values.setProperty("certificate." + i, generation.authority().certificate());
            values.setProperty("key." + i, generation.authority().key());
            values.setProperty("role." + i, generation.role());
            values.setProperty("password." + i, generation.password());
            values.setProperty("status_token." + i, generation.statusToken());
        }
        final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try {
            values.store(bytes, "These credentials give access to all data.");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** @throws IOException if the bytes are not a result of {@link #encode} */
    public static SharedCredentials decode(byte[] bytes) throws IOException {
        try {
            final Properties values = new Properties();
            values.load(new ByteArrayInputStream(bytes));
            final UnaryOperator<String> value = name -> Optional.ofNullable(values.getProperty(name))
                    .orElseThrow(() -> new IllegalArgumentException(name + " is missing"));
            Version.require(value.apply("version"), "the file with the shared credentials");
            final long step = Long.parseLong(value.apply("step"));
            final List<Generation> accepted = new ArrayList<>();
            for (int i = 0; i < (step % STEPS == 0 ? 1 : 2); i++) {
                CertifiedKey.parse(value.apply("certificate." + i));
                accepted.add(new Generation(
                        new CertifiedKey(value.apply("root_certificate." + i), value.apply("root_key." + i)),
                        new CertifiedKey(value.apply("certificate." + i), value.apply("key." + i)),
                        value.apply("role." + i),
                        value.apply("password." + i),
                        value.apply("status_token." + i)));
            }
            return new SharedCredentials(value.apply("cluster_id"), step, accepted);
        } catch (IllegalArgumentException e) {
            throw new IOException("invalid credentials: " + e.getMessage(), e);
        }
    }
}
