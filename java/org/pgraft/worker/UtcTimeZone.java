package org.pgraft.worker;

import java.util.Locale;
import java.util.SimpleTimeZone;

/**
 * The time zone of the worker's virtual machine. Ratis writes the date into the file of each vote. For the name of any
 * other zone, Java would first load the names and rules of all zones, while clients wait for the election.
 */
final class UtcTimeZone extends SimpleTimeZone {
    private static final long serialVersionUID = 1;

    UtcTimeZone() {
        super(0, "UTC");
    }

    @Override
    public String getDisplayName(boolean daylight, int style, Locale locale) {
        return getID();
    }
}
