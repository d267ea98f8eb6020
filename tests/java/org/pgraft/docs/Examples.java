package org.pgraft.docs;

import java.nio.file.Path;
import java.util.List;

/** Gives other tests the text of the guides, so that they run what readers copy. */
public final class Examples {
    private Examples() {}

    /** The only block of a how-to guide that contains this text. */
    public static String block(String guide, String part) {
        List<String> found = read(guide).blocks().stream()
                .map(block -> block.text() + "\n")
                .filter(text -> text.contains(part))
                .toList();
        return only(found, guide, part);
    }

    /** The only inline code of a how-to guide that begins with this text. */
    public static String code(String guide, String start) {
        List<String> found = read(guide).prose().stream()
                .flatMap(line -> List.of(line.split("`", -1)).stream().skip(1))
                .filter(code -> code.startsWith(start))
                .toList();
        return only(found, guide, start);
    }

    private static Document read(String guide) {
        return Document.read(Path.of("docs/how-to", guide));
    }

    private static String only(List<String> found, String guide, String text) {
        if (found.size() != 1) {
            throw new IllegalStateException(guide + " has " + found.size() + " examples with " + text);
        }
        return found.get(0);
    }
}
