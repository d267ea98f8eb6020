package org.pgraft.fauxdb.config;

import java.util.List;

/** Checks settings for "fauxdb setup", before it writes them to a file. */
public final class Check {
    private Check() {}

    public static void main(String[] arguments) {
        try {
            Settings.of(List.of(arguments));
        } catch (IllegalArgumentException e) {
            System.err.println("fauxdb: " + e.getMessage());
            System.exit(2);
        }
    }
}
