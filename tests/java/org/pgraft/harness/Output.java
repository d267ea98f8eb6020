package org.pgraft.harness;

/**
 * The result of a command.
 *
 * @param status exit status
 * @param text standard output and standard error, in no particular order
 */
public record Output(int status, String text) {
    /**
     * Returns this result if the status is 0.
     *
     * @throws IllegalStateException if it is not
     */
    public Output orFail(String command) {
        if (status != 0) {
            throw new IllegalStateException(command + " failed with status " + status + ":\n" + text);
        }
        return this;
    }
}
