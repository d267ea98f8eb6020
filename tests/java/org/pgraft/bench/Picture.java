package org.pgraft.bench;

import java.io.IOException;
import java.nio.file.Path;

/** A picture in the report. */
interface Picture {
    /** Name of the SVG file. */
    String file();

    /** Alternative text. */
    String text();

    /** Writes the file into a directory. Returns false if the necessary program is not installed. */
    boolean draw(Path directory) throws IOException, InterruptedException;
}
