package org.pgraft.node.settings;

import java.util.LinkedHashSet;
import java.util.Set;
import org.pgraft.shared.os.ConfigException;

/**
 * One reload of the settings. Each part is applied independently of the others, and the errors are collected. An error
 * that several parts have in common, such as an invalid certificate, is reported once.
 *
 * <p>Called by the worker's main thread only.
 */
public final class Reload {
    /** A part of the settings. */
    @FunctionalInterface
    public interface Part {
        /** @throws ConfigException if the settings are invalid; the previous ones stay in use */
        void apply() throws ConfigException;
    }

    private final Set<String> reasons = new LinkedHashSet<>();

    /** Applies a part, and records its error. */
    public void apply(Part part) {
        try {
            part.apply();
        } catch (ConfigException e) {
            reasons.add(e.getMessage() + ". " + e.hint());
        }
    }

    /** What was rejected, and why; empty if all settings were applied. */
    public String errors() {
        return reasons.isEmpty() ? "" : "some settings were not applied: " + String.join(" ", reasons);
    }
}
