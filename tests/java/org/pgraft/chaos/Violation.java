package org.pgraft.chaos;

/**
 * A violation of a guarantee.
 *
 * @param check name of the check that found it
 * @param what description, with the operations around it
 */
public record Violation(String check, String what) {
    @Override
    public String toString() {
        return check + ": " + what;
    }
}
