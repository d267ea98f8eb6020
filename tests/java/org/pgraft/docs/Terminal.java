package org.pgraft.docs;

import org.pgraft.harness.Output;

/** Executes the commands of a page. Not thread-safe. */
interface Terminal {
    /** Runs the command of a step with its user, machine and directory, and waits for it. */
    Output type(Transcript step) throws Exception;

    /** Command that starts psql as a superuser in the database postgres. */
    String psql();

    /** Last lines of the server logs, for error messages. */
    String log(Transcript step);
}
