package org.pgraft.docs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A page of the documentation: its fenced blocks, headings and links.
 *
 * @param path path relative to the source directory
 * @param lines all lines
 * @param blocks fenced blocks, in order
 */
record Document(Path path, List<String> lines, List<Block> blocks) {
    private static final Pattern FENCE = Pattern.compile("( *)```(\\w*)");
    private static final Pattern NOTE = Pattern.compile(" *<!-- ([a-z][a-z ]*)(?:: (.*))? -->");
    private static final Pattern HEADING = Pattern.compile("#{1,6} (.*)");
    private static final Pattern LINK = Pattern.compile("!?\\[[^\\]]*]\\(([^)\\s]+)\\)");

    /**
     * An instruction for the tests about a block, from tests/docs/notes or from a comment directly before the block.
     *
     * @param name the instruction
     * @param text its argument, or empty
     */
    record Note(String name, String text) {}

    /**
     * A fenced block.
     *
     * @param page path of the page
     * @param line number of the first line inside the fence, starting at 1
     * @param language language of the fence, or empty
     * @param notes instructions for the tests
     * @param lines lines without the indentation of the fence
     */
    record Block(String page, int line, String language, List<Note> notes, List<String> lines) {
        /** Arguments of all notes with the given name. */
        List<String> notes(String name) {
            return notes.stream()
                    .filter(note -> note.name().equals(name))
                    .map(Note::text)
                    .toList();
        }

        boolean has(String note) {
            return !notes(note).isEmpty();
        }

        String text() {
            return String.join("\n", lines);
        }

        String where() {
            return page + ":" + line;
        }
    }

    /**
     * A link.
     *
     * @param line line number, starting at 1
     * @param target path or URL
     */
    record Link(int line, String target) {}

    static Document read(Path path) {
        try {
            List<String> lines = Files.readAllLines(path);
            return new Document(path, lines, blocks(path.toString(), lines));
        } catch (IOException e) {
            throw new IllegalStateException("cannot read " + path, e);
        }
    }

    /** README.md and all pages in docs. */
    static List<Document> all() {
        try (Stream<Path> files = Files.walk(Path.of("docs"))) {
            return Stream.concat(
                            Stream.of(Path.of("README.md")),
                            files.filter(file -> file.toString().endsWith(".md"))
                                    .sorted())
                    .map(Document::read)
                    .toList();
        } catch (IOException e) {
            throw new IllegalStateException("cannot read docs", e);
        }
    }

    private static List<Block> blocks(String page, List<String> lines) {
        List<Block> blocks = new ArrayList<>();
        List<Note> notes = new ArrayList<>();
        PageNotes pageNotes = PageNotes.of(page);
        for (int i = 0; i < lines.size(); i++) {
            Matcher note = NOTE.matcher(lines.get(i));
            Matcher fence = FENCE.matcher(lines.get(i));
            if (note.matches()) {
                notes.add(new Note(note.group(1), note.group(2) == null ? "" : note.group(2)));
            } else if (fence.matches()) {
                int first = i + 1;
                List<String> text = new ArrayList<>();
                String indentation = fence.group(1);
                for (i = first; !lines.get(i).equals(indentation + "```"); i++) {
                    text.add(
                            lines.get(i).startsWith(indentation)
                                    ? lines.get(i).substring(indentation.length())
                                    : lines.get(i));
                }
                if (notes.size() > 1) {
                    throw new IllegalStateException(
                            page + ":" + first + ": a block has at most one comment; use " + PageNotes.FILE);
                }
                notes.addAll(pageNotes.take(text.isEmpty() ? "" : text.get(0)));
                blocks.add(new Block(page, first + 1, fence.group(2), List.copyOf(notes), text));
                notes.clear();
            } else if (!lines.get(i).isBlank()) {
                notes.clear();
            }
        }
        pageNotes.requireAllTaken();
        return blocks;
    }

    /** All lines, with the lines of fenced blocks replaced by empty ones. */
    List<String> prose() {
        List<String> prose = new ArrayList<>(lines);
        for (Block block : blocks) {
            for (int i = -1; i <= block.lines().size(); i++) {
                prose.set(block.line() - 1 + i, "");
            }
        }
        return prose;
    }

    /** Anchors of the headings, as GitHub generates them. */
    Set<String> anchors() {
        Set<String> anchors = new LinkedHashSet<>();
        for (String line : prose()) {
            Matcher heading = HEADING.matcher(line);
            if (heading.matches()) {
                String text = heading.group(1)
                        .replaceAll("\\[([^\\]]*)]\\([^)]*\\)", "$1")
                        .toLowerCase(Locale.ROOT);
                String anchor = text.replaceAll("[^\\p{L}\\p{N} _-]", "").replace(' ', '-');
                String unique = anchor;
                for (int i = 1; !anchors.add(unique); i++) {
                    unique = anchor + "-" + i;
                }
            }
        }
        return anchors;
    }

    /** All links outside of code. */
    List<Link> links() {
        List<Link> links = new ArrayList<>();
        String text = prose().stream()
                .map(line -> line.replaceAll("`[^`\\]]*`", "code"))
                .collect(Collectors.joining("\n"));
        Matcher link = LINK.matcher(text);
        while (link.find()) {
            links.add(new Link(
                    (int) text.substring(0, link.start())
                                    .chars()
                                    .filter(c -> c == '\n')
                                    .count()
                            + 1,
                    link.group(1)));
        }
        return links;
    }
}
