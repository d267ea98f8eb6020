package org.pgraft.database.cutover.work;

import java.io.IOException;

/**
 * How one kind of cutover makes its data. The methods report to the {@link Job}; an exception counts as an error. Each
 * can be repeated after a crash. None changes the files that the server uses.
 */
public interface Procedure {
    /** Checks this machine, while clients work. */
    void check(Job job) throws IOException, InterruptedException;

    /** On the source: does everything that is possible while clients work. */
    void prepare(Job job) throws IOException, InterruptedException;

    /** On the source, while there is no primary: completes the new data, and calls {@link Job#made}. */
    void convert(Job job) throws IOException, InterruptedException;

    /** After the commit: records the plan with which the next start uses the new data. */
    void switchFiles(Job job) throws IOException, InterruptedException;

    /** On the new primary, while clients work. */
    void finish(Job job) throws IOException, InterruptedException;
}
