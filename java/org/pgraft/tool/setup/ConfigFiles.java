package org.pgraft.tool.setup;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.pgraft.shared.credentials.Roles;
import org.pgraft.shared.os.DurableFile;
import org.pgraft.shared.postgres.AccessRule;
import org.pgraft.shared.postgres.ConfFile;
import org.pgraft.shared.postgres.Sharing;
import org.pgraft.shared.postgres.UpgradeFiles;
import org.pgraft.tool.cli.Plan;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.LocalServer;

/**
 * Prepares changes of the configuration files of a server. The settings of pgraft are in {@code pgraft.conf}. In other
 * files, added lines end with {@code # pgraft}, and replaced ones begin with {@code #pgraft#}. So each change can be
 * undone.
 */
final class ConfigFiles {
    /** Stands for bytes that are not UTF-8. */
    static final String UNREADABLE = "\uFFFD";

    private static final String ADDED = Sharing.OWN_MARK;
    private static final String REPLACED = "#pgraft# ";
    private static final String OWN_FILE = Sharing.OWN_FILE;
    private static final Pattern INCLUDE =
            Pattern.compile("(?i)\\s*include(_if_exists|_dir)?[\\s=]*(?:'([^']+)'|([^\\s#']+)).*", Pattern.DOTALL);

    /** Keeps the bytes of the lines, whatever their encoding. */
    private static final Charset BYTES = StandardCharsets.ISO_8859_1;

    private record Place(Path file, int line) {}

    record Setting(Path file, String name, String value) {}

    private final Path main;
    private final Path auto;
    private final Path access;
    private final Path maps;
    private final Path cluster;
    private final Map<Path, List<String>> drafts = new LinkedHashMap<>();

    /**
     * The arguments are {@code postgresql.conf}, {@code postgresql.auto.conf}, {@code pg_hba.conf} and
     * {@code pg_ident.conf}.
     */
    ConfigFiles(Path main, Path auto, Path access, Path maps) {
        this.main = main;
        this.auto = auto;
        this.access = access;
        this.maps = maps;
        cluster = auto.resolveSibling(Sharing.FILE);
    }

    static ConfigFiles of(LocalServer server) throws IOException, InterruptedException {
        return new ConfigFiles(
                server.config().resolve("postgresql.conf"),
                server.data().resolve("postgresql.auto.conf"),
                Path.of(server.setting("hba_file")),
                Path.of(server.setting("ident_file")));
    }

    /** Sets a parameter in {@code pgraft.conf}, or removes it if the value is empty, and disables it in other files. */
    void setOwn(String name, String value) throws IOException {
        final Path own = ownFile();
        for (Place place : find(name)) {
            // The engine would restore its file.
            if (!place.file().equals(own)
                    && !(place.file().endsWith(Sharing.FILE) && text(place).equals(line(name, value)))) {
                disable(place);
            }
        }
        final List<String> lines = draft(own);
        final List<String> wanted = value.isEmpty() ? List.of() : List.of(line(name, value));
        if (!lines.stream().filter(line -> sets(line, name)).toList().equals(wanted)) {
            lines.removeIf(line -> sets(line, name));
            lines.addAll(wanted);
        }
    }

    /**
     * Sets a parameter of PostgreSQL where operators look for it: at the line that counts, or below the commented
     * default. It does not stay in {@code postgresql.auto.conf}, which a new data directory would lack.
     */
    void set(String name, String value) throws IOException {
        put(name, line(name, value) + ADDED, true);
    }

    /** Like {@link #set}, but {@link #undo} keeps the value. */
    void setForGood(String name, String value) throws IOException {
        put(name, line(name, value), false);
    }

    private void put(String name, String line, boolean keepOld) throws IOException {
        Place last = null;
        for (Place place : find(name)) {
            if (place.file().equals(auto)) {
                disable(place);
            } else {
                last = place;
            }
        }
        if (last == null) {
            final List<String> lines = draft(main);
            lines.add(
                    1
                            + IntStream.range(0, lines.size())
                                    .filter(i -> sets(lines.get(i).replaceFirst("^#", ""), name))
                                    .max()
                                    .orElse(lines.size() - 1),
                    line);
        } else if (!keepOld || text(last).endsWith(ADDED)) {
            draft(last.file()).set(last.line(), line);
        } else {
            disable(last);
            draft(last.file()).add(last.line() + 1, line);
        }
    }

    /** Whether {@link #set} with this value would repeat the line that counts. */
    boolean has(String name, String value) throws IOException {
        final List<Place> places = find(name);
        return places.isEmpty() ? value.isEmpty() : text(places.getLast()).contains("'" + value + "'");
    }

    /** The first matching line of {@code pg_hba.conf} counts, so that of the members is at the top. */
    void admitMembers() throws IOException {
        // The operator can have restricted its addresses.
        if (AccessRule.parse(draft(access)).stream().noneMatch(Roles::isForMembers)) {
            draft(access).add(0, Roles.ACCESS);
        }
    }

    /** All settings, in the order in which PostgreSQL reads them. */
    List<Setting> settings() throws IOException {
        return places().stream()
                .flatMap(place -> ConfFile.setting(decode(text(place)))
                        .map(found -> new Setting(place.file(), found.getKey(), found.getValue()))
                        .stream())
                .toList();
    }

    Map<String, String> valuesIn(String file) throws IOException {
        return values(setting -> setting.file().endsWith(file));
    }

    private Map<String, String> values(Predicate<Setting> condition) throws IOException {
        return settings().stream()
                .filter(condition)
                .collect(Collectors.toMap(Setting::name, Setting::value, (earlier, later) -> later, TreeMap::new));
    }

    AccessLines access() throws IOException {
        return new AccessLines(
                List.copyOf(draft(access)),
                List.copyOf(draft(maps)),
                Account.current().name());
    }

    /** Writes the access rules at once, without a plan. Returns whether a file has changed. */
    boolean replace(AccessLines lines) throws IOException {
        boolean written = false;
        for (Map.Entry<Path, List<String>> file :
                List.of(Map.entry(access, lines.hba()), Map.entry(maps, lines.ident()))) {
            if (!draft(file.getKey()).equals(file.getValue())) {
                write(file.getKey().toRealPath(), draft(file.getKey()), file.getValue());
                written = true;
            }
        }
        return written;
    }

    /**
     * Makes the configuration of the cluster that of this server. Settings that it would lose go to
     * {@code postgresql.auto.conf}, which other users cannot read.
     *
     * @param libraries replaces the cluster's value of {@code shared_preload_libraries}
     */
    void keepShared(String libraries) throws IOException {
        final Map<String, String> shared = valuesIn(Sharing.FILE);
        shared.entrySet()
                .retainAll(
                        values(setting -> !setting.name().startsWith("pgraft.")).entrySet());
        shared.replace("shared_preload_libraries", libraries);
        final List<String> lines = draft(main);
        final int comment = lines.indexOf(Sharing.COMMENT);
        if (comment > 0 && lines.get(comment - 1).isEmpty()) {
            lines.remove(comment - 1);
        }
        lines.removeIf(line -> line.equals(Sharing.COMMENT)
                || included(main, line)
                        .filter(file -> file.endsWith(Sharing.FILE))
                        .isPresent());
        draft(cluster).clear();
        upgradeDefaults().forEach(shared::putIfAbsent);
        values(setting -> true).forEach(shared::remove);
        draft(auto)
                .addAll(shared.keySet().stream()
                        .map(name -> line(name, shared.get(name)))
                        .toList());
        for (Path file : List.of(access, maps)) {
            draft(file).replaceAll(AccessRule::unmarked);
        }
    }

    /** The defaults that an upgrade has changed, unless a file replaces them. Without pgraft, they have no effect. */
    Map<String, String> upgradeDefaults() throws IOException {
        final Map<String, String> defaults = new TreeMap<>();
        for (String line : read(auto.resolveSibling(UpgradeFiles.DEFAULTS))) {
            ConfFile.setting(decode(line)).ifPresent(found -> defaults.put(found.getKey(), found.getValue()));
        }
        defaults.keySet().removeAll(values(setting -> true).keySet());
        return defaults;
    }

    /** Removes all changes, and the settings of pgraft in {@code pgraft.conf}. */
    void undo() throws IOException {
        final Path own = ownFile();
        draft(own).removeIf(line -> line.matches("\\s*(pgraft\\..*)?"));
        draft(access);
        for (List<String> lines : drafts.values()) {
            // Other settings of the operator can remain in that file.
            final boolean included = !drafts.get(own).isEmpty();
            lines.removeIf(line ->
                    line.endsWith(ADDED) && !(included && INCLUDE.matcher(line).matches()));
            lines.replaceAll(line -> line.startsWith(REPLACED) ? line.substring(REPLACED.length()) : line);
        }
    }

    /** Adds the changed files to a plan, and returns whether any of them has settings. */
    boolean addTo(Plan plan) throws IOException {
        boolean settings = false;
        final List<Path> files = new ArrayList<>(drafts.keySet());
        files.sort(Comparator.comparingInt(this::order));
        for (Path file : files) {
            final List<String> before = read(file);
            final List<String> after = drafts.get(file);
            if (before.equals(after)) {
                continue;
            }
            final Path real = Files.exists(file) ? file.toRealPath() : file;
            if (!Files.isWritable(real.getParent())) {
                throw new AccessDeniedException(real.getParent().toString());
            }
            plan.add((isObsolete(file, after) ? "delete " : "change ") + file, () -> write(real, before, after));
            if (!file.equals(cluster)) {
                show(file, before, after).forEach(line -> plan.note("  - " + line));
                show(file, after, before).forEach(line -> plan.note("  + " + line));
            }
            settings |= !file.equals(access);
        }
        return settings;
    }

    /** After an interruption, the server must not load the library without its settings, nor lose shared settings. */
    private int order(Path file) {
        if (isObsolete(file, drafts.get(file))) {
            return 1;
        }
        return file.endsWith(OWN_FILE)
                        || (file.equals(auto)
                                && Files.exists(cluster)
                                && List.of().equals(drafts.get(cluster)))
                ? -1
                : 0;
    }

    private static boolean isObsolete(Path file, List<String> lines) {
        return lines.isEmpty() && (file.endsWith(OWN_FILE) || file.endsWith(Sharing.FILE));
    }

    private Stream<String> show(Path file, List<String> lines, List<String> except) {
        return lines.stream()
                .filter(line -> !except.contains(line) && !line.startsWith(REPLACED))
                .map(line -> file.equals(auto) ? line.replaceFirst("(?s)=.*", "= ...") : withoutSecrets(line));
    }

    /** Hides the passwords for LDAP and RADIUS in an access rule. */
    static String withoutSecrets(String rule) {
        return rule.replaceFirst("(?s)(ldapbindpasswd|radiussecrets)=.*", "$1=...");
    }

    static String decode(String line) {
        return new String(line.getBytes(BYTES), StandardCharsets.UTF_8);
    }

    private void write(Path file, List<String> before, List<String> after) throws IOException {
        if (!read(file).equals(before)) {
            throw ToolException.failed(file + " has changed meanwhile", "Repeat the command.");
        }
        if (isObsolete(file, after)) {
            Files.delete(file);
            return;
        }
        DurableFile.replace(
                file,
                (String.join("\n", after) + "\n").getBytes(BYTES),
                PosixFilePermissions.toString(
                        Files.getPosixFilePermissions(Files.exists(file) ? file : file.equals(auto) ? cluster : main)));
    }

    /** A new file is in the last directory that {@code postgresql.conf} includes, or else next to that. */
    private Path ownFile() throws IOException {
        places();
        final Optional<Path> known =
                drafts.keySet().stream().filter(file -> file.endsWith(OWN_FILE)).findFirst();
        if (known.isPresent()) {
            return known.get();
        }
        final Optional<Path> directory = draft(main).stream()
                .flatMap(line -> included(main, line).stream())
                .filter(Files::isDirectory)
                .reduce((earlier, later) -> later);
        if (directory.isEmpty()) {
            draft(main).add(line("include_if_exists", OWN_FILE) + ADDED);
        }
        return directory.orElse(main.getParent()).resolve(OWN_FILE);
    }

    private List<Place> find(String name) throws IOException {
        return places().stream().filter(place -> sets(text(place), name)).toList();
    }

    /** All lines, in the order in which PostgreSQL reads them. It has accepted the files, so there is no cycle. */
    private List<Place> places() throws IOException {
        final List<Place> places = new ArrayList<>();
        collect(main, places);
        collect(auto, places);
        return places;
    }

    private void collect(Path file, List<Place> places) throws IOException {
        if (Files.isDirectory(file)) {
            for (Path each : DurableFile.list(file).stream().sorted().toList()) {
                if (each.getFileName().toString().matches("[^.].*\\.conf") && !Files.isDirectory(each)) {
                    collect(each, places);
                }
            }
            return;
        }
        final List<String> lines = draft(file);
        for (int i = 0; i < lines.size(); i++) {
            places.add(new Place(file, i));
            final Optional<Path> included = included(file, lines.get(i));
            if (included.isPresent()) {
                collect(included.get(), places);
            }
        }
    }

    private static Optional<Path> included(Path file, String line) {
        return Optional.of(INCLUDE.matcher(decode(line)))
                .filter(Matcher::matches)
                .map(found -> file.resolveSibling(found.group(found.group(2) == null ? 3 : 2))
                        .normalize());
    }

    private String text(Place place) {
        return drafts.get(place.file()).get(place.line());
    }

    private void disable(Place place) {
        drafts.get(place.file()).set(place.line(), REPLACED + text(place));
    }

    private List<String> draft(Path file) throws IOException {
        if (!drafts.containsKey(file)) {
            drafts.put(file, new ArrayList<>(read(file)));
        }
        return drafts.get(file);
    }

    private static List<String> read(Path file) throws IOException {
        return Files.exists(file) ? Files.readAllLines(file, BYTES) : List.of();
    }

    private static boolean sets(String line, String name) {
        final String text = line.stripLeading();
        return text.length() > name.length()
                && text.regionMatches(true, 0, name, 0, name.length())
                && " \t='".indexOf(text.charAt(name.length())) >= 0;
    }

    private static String line(String name, String value) {
        return new String(ConfFile.line(name, value).getBytes(StandardCharsets.UTF_8), BYTES);
    }
}
