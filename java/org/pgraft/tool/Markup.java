package org.pgraft.tool;

import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** The formats of the {@link Manual}. Each method returns complete lines. */
enum Markup {
    MAN {
        @Override
        String title() { // for reproducible builds
            final String epoch = System.getenv("SOURCE_DATE_EPOCH");
            final Instant time = epoch == null ? Instant.now() : Instant.ofEpochSecond(Long.parseLong(epoch));
            return ".TH PGRAFT 1 " + LocalDate.ofInstant(time, ZoneOffset.UTC)
                    + " pgraft\n.nh\n.ad l\n.SH NAME\npgraft \\- automatic failover for PostgreSQL\n.SH DESCRIPTION\n";
        }

        @Override
        String heading(String text, boolean minor) {
            return minor ? ".SS " + roff(text) : ".SH " + roff(text.toUpperCase(Locale.ROOT));
        }

        @Override
        String paragraph(String text) {
            return ".PP\n" + roff(text);
        }

        @Override
        String usage(List<String> parts) {
            return ".PP\n.nf\n" + roff(wrap(parts, 70, "    ")) + ".fi\n";
        }

        @Override
        String list(String kind, List<Item> items) {
            return items.stream()
                    .map(item -> ".TP\n.B " + roff(item.term()) + roff(item.description()))
                    .collect(Collectors.joining());
        }

        // A heading already begins a paragraph.
        @Override
        String finish(String page) {
            return page.replaceAll("(?m)^(\\.S[HS] .*\n)\\.PP\n", "$1");
        }
    },
    MARKDOWN {
        @Override
        String title() {
            return "# Command line\n\n<!-- \"make reference\" creates this page from the classes of the"
                    + " commands. -->\n";
        }

        @Override
        String heading(String text, boolean minor) {
            return (minor ? "\n### " : "\n## ") + text + "\n";
        }

        @Override
        String paragraph(String text) {
            return "\n" + wrap(List.of(markdown(text).split(" ", -1)), 120, "") + "\n";
        }

        @Override
        String usage(List<String> parts) {
            return "\n```text\n" + wrap(parts, 100, "    ") + "\n```\n";
        }

        @Override
        String list(String kind, List<Item> items) {
            final StringBuilder table =
                    new StringBuilder(items.isEmpty() ? "" : "\n| " + kind + " | Description |\n|---|---|\n");
            for (Item item : items) {
                final String code = "`" + item.term().replace("|", "\\|") + "`";
                final String term = kind.equals("Command")
                        ? "[" + code + "](#" + item.term().replace(' ', '-') + ")"
                        : code;
                table.append("| " + term + " | " + markdown(item.description()) + " |\n");
            }
            return table.toString();
        }
    };

    /** An entry of a list. */
    record Item(String term, String description) {}

    abstract String title();

    abstract String heading(String text, boolean minor);

    abstract String paragraph(String text);

    abstract String usage(List<String> parts);

    abstract String list(String kind, List<Item> items);

    String finish(String page) {
        return page;
    }

    private static String roff(String text) {
        return text.replace("\\", "\\e").replace("-", "\\-").replaceAll("(?m)^[.']", "\\\\&$0") + "\n";
    }

    /** Options, paths and names with an underscore become code. */
    private static String markdown(String text) {
        return text.replaceAll("[\\\\*|]", "\\\\$0")
                .replace("<", "&lt;")
                .replaceAll("(?<![^ (])(--|[.~]?/|[\\w.]+_)[\\w./-]*\\w(\\(\\))?", "`$0`");
    }

    private static String wrap(List<String> words, int width, String indentation) {
        final StringBuilder text = new StringBuilder(words.get(0));
        for (String word : words.subList(1, words.size())) {
            final boolean fits = text.length() - text.lastIndexOf("\n") + word.length() <= width;
            text.append(fits ? " " : "\n" + indentation).append(word);
        }
        return text.toString();
    }
}
