package org.pgraft.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the menu and the size of the manual, and all links except those to other sites. */
final class LinksTest {
    @Test
    void when_a_page_has_a_link_then_its_file_and_heading_exist() {
        List<String> broken = new ArrayList<>();
        int checked = 0;
        for (Document page : Document.all()) {
            for (Document.Link link : page.links()) {
                if (link.target().matches("[a-z]+:.*")) {
                    continue;
                }
                checked++;
                if (!exists(page, link.target())) {
                    broken.add(page.path() + ":" + link.line() + ": " + link.target());
                }
            }
        }
        assertEquals(List.of(), broken, "broken links");
        assertTrue(checked > 120, "links found: " + checked);
    }

    @Test
    void when_a_page_or_picture_exists_then_links_lead_to_it_from_the_readme() {
        Set<Path> reached = new HashSet<>();
        Deque<Path> open = new ArrayDeque<>(List.of(Path.of("README.md"), Path.of("docs/index.md")));
        while (!open.isEmpty()) {
            Path path = open.remove();
            if (reached.add(path) && path.toString().endsWith(".md")) {
                for (Document.Link link : Document.read(path).links()) {
                    String file = link.target().replaceFirst("#.*", "");
                    if (!file.isEmpty() && !file.contains(":")) {
                        open.add(path.resolveSibling(file).normalize());
                    }
                }
            }
        }
        List<Path> unreachable = new ArrayList<>();
        for (Document page : Document.all()) {
            if (!reached.contains(page.path()) && !page.path().equals(Path.of("README.md"))) {
                unreachable.add(page.path());
            }
        }
        for (Path picture : pictures()) {
            if (!reached.contains(picture)) {
                unreachable.add(picture);
            }
        }
        assertEquals(List.of(), unreachable, "unreachable files");
    }

    @Test
    void when_a_page_is_for_users_then_the_site_menu_lists_it() throws IOException {
        List<String> menu = Files.readAllLines(Path.of("mkdocs.yml")).stream()
                .filter(line -> line.endsWith(".md"))
                .map(line -> line.replaceFirst(".*[ ]", ""))
                .sorted()
                .toList();
        List<String> pages = manual().map(
                        page -> Path.of("docs").relativize(page.path()).toString())
                .sorted()
                .toList();
        assertEquals(pages, menu);
    }

    /** A DBA must be able to read all of it in an evening. Words are counted as by {@code wc}. */
    @Test
    void when_the_manual_is_counted_then_it_has_at_most_60000_words() {
        long words = manual().flatMap(page -> page.lines().stream())
                .filter(line -> !line.isBlank())
                .mapToLong(line -> line.strip().split("\\s+").length)
                .sum();
        assertTrue(words <= 60_000, "the manual has " + words + " words; shorten it before you add to it");
    }

    private static Stream<Document> manual() {
        return Document.all().stream()
                .filter(page -> page.path().startsWith("docs") && !page.path().startsWith("docs/developers"));
    }

    private static List<Path> pictures() {
        try (Stream<Path> files = Files.list(Path.of("docs/images"))) {
            return files.sorted().toList();
        } catch (IOException e) {
            throw new IllegalStateException("cannot read docs/images", e);
        }
    }

    private static boolean exists(Document page, String target) {
        String[] parts = target.split("#", 2);
        Path file = parts[0].isEmpty()
                ? page.path()
                : (page.path().getParent() == null
                                ? Path.of(parts[0])
                                : page.path().resolveSibling(parts[0]))
                        .normalize();
        if (!Files.exists(file)) {
            return false;
        }
        return parts.length == 1 || Document.read(file).anchors().contains(parts[1]);
    }
}
