package org.pgraft.docs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The notes about the blocks of one page. They are in a separate file to keep the pages readable:
 *
 * <pre>
 * [docs/page.md]
 *     name: argument          (for all blocks of the page)
 * first line of a block
 *     name: argument          (for this block)
 * </pre>
 *
 * <p>Notes are in the order of the page: of several blocks with the same first line, the first note belongs to the
 * first block.
 */
final class PageNotes {
    static final Path FILE = Path.of("tests/docs/notes");

    private final String page;
    private final List<Document.Note> always;
    private final List<Entry> left;

    private record Entry(String firstLine, List<Document.Note> notes) {}

    private PageNotes(String page, List<Entry> entries) {
        this.page = page;
        this.always = entries.get(0).notes();
        this.left = entries.subList(1, entries.size());
    }

    static PageNotes of(String page) {
        try {
            return new PageNotes(page, parse(page, Files.readAllLines(FILE)));
        } catch (IOException e) {
            throw new IllegalStateException("cannot read " + FILE, e);
        }
    }

    private static List<Entry> parse(String page, List<String> lines) {
        List<Entry> entries = new ArrayList<>(List.of(new Entry("", new ArrayList<>())));
        boolean here = false;
        for (String line : lines) {
            if (line.matches("\\[.*\\.md]")) {
                here = line.equals("[" + page + "]");
            } else if (here && line.startsWith("    ")) {
                String[] parts = line.strip().split(": ", 2);
                entries.getLast().notes().add(new Document.Note(parts[0], parts.length == 1 ? "" : parts[1]));
            } else if (here && !line.isBlank()) {
                entries.add(new Entry(line, new ArrayList<>()));
            }
        }
        return entries;
    }

    /** Returns the notes of the next block, given its first line. Notes of the block precede those of the page. */
    List<Document.Note> take(String firstLine) {
        List<Document.Note> notes = new ArrayList<>();
        for (Entry entry : left) {
            if (entry.firstLine().equals(firstLine)) {
                left.remove(entry);
                notes.addAll(entry.notes());
                break;
            }
        }
        notes.addAll(always);
        return notes;
    }

    void requireAllTaken() {
        if (!left.isEmpty()) {
            throw new IllegalStateException(FILE + ": " + page + " has no block that starts with: "
                    + left.get(0).firstLine());
        }
    }
}
