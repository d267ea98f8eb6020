package org.pgraft.database.cutover.work;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.pgraft.database.config.ServerValues;
import org.pgraft.database.datadir.ServerFiles;
import org.pgraft.database.rules.Cutover;
import org.pgraft.database.rules.CutoverFinding;
import org.pgraft.database.rules.FailoverState;
import org.pgraft.database.rules.NewData;
import org.pgraft.database.rules.ServerReport;
import org.pgraft.node.settings.Settings;
import org.pgraft.shared.postgres.Release;

/** What a task knows about the cluster and this server at its start, and what it reports. Not thread-safe. */
public final class Job {
    /** Users can create any number of objects about which there is something to say. */
    private static final int FINDINGS_MAX = 10;

    private final Settings settings;
    private final int release;
    private final String memberRole;
    private final FailoverState state;
    private final ServerReport own;
    private final Folders folders;

    private final List<CutoverFinding> findings = new ArrayList<>();
    private boolean mustConvert;
    private long pauseMillis;
    private NewData data = NewData.NONE;
    private OwnServer server;
    private Map<String, String> values;

    /** @param id the cutover to which the folders belong */
    public Job(Settings settings, int release, String memberRole, FailoverState state, ServerReport own, long id) {
        this.settings = settings;
        this.release = release;
        this.memberRole = memberRole;
        this.state = state;
        this.own = own;
        folders = new Folders(new ServerFiles(settings.pgdata()), id);
    }

    public Settings settings() {
        return settings;
    }

    public FailoverState state() {
        return state;
    }

    public Cutover cutover() {
        return state.orders().cutover();
    }

    public ServerReport own() {
        return own;
    }

    public Folders folders() {
        return folders;
    }

    /** The release that this server runs. */
    public Release running() {
        return new Release(release, Path.of(settings.failover().programs()));
    }

    /** All settings of PostgreSQL. */
    public Map<String, String> values() {
        if (values == null) {
            values = ServerValues.inUse(settings);
        }
        return values;
    }

    /** A setting of PostgreSQL; empty if there is no such setting. */
    public String value(String name) {
        return values().getOrDefault(name, "");
    }

    /** Saves the search for a login, while clients wait. */
    public void logInLike(Job earlier) {
        server = earlier.server;
    }

    /** Logs in to this server. */
    public OwnServer server() throws IOException, InterruptedException {
        if (server == null) {
            server = OwnServer.find(this, memberRole);
        }
        return server;
    }

    public void error(String message, String hint) {
        add(CutoverFinding.Level.ERROR, CutoverFinding.Code.NONE, message, hint);
    }

    public void warning(String message, String hint) {
        add(CutoverFinding.Level.WARNING, CutoverFinding.Code.NONE, message, hint);
    }

    public void info(String message, String hint) {
        add(CutoverFinding.Level.INFO, CutoverFinding.Code.NONE, message, hint);
    }

    /** Reports a finding that a program must recognize. */
    public void add(CutoverFinding.Level level, CutoverFinding.Code code, String message, String hint) {
        add(level, code, "", message, hint);
    }

    /** As above, for a code that has a subject. */
    public void add(CutoverFinding.Level level, CutoverFinding.Code code, String subject, String message, String hint) {
        final long count =
                findings.stream().filter(finding -> finding.level() == level).count();
        if (count <= FINDINGS_MAX) {
            findings.add(
                    count < FINDINGS_MAX
                            ? new CutoverFinding(own.node(), level, message, hint, code, subject)
                            : new CutoverFinding(own.node(), level, "there are more findings than these", ""));
        }
    }

    public void failed(Exception cause) {
        // These exceptions have only a path as their message, or none.
        final boolean unclear =
                cause instanceof RuntimeException || cause instanceof FileSystemException || cause.getMessage() == null;
        error(unclear ? cause.toString() : cause.getMessage(), cause instanceof Refusal refusal ? refusal.hint() : "");
    }

    public void mustConvert() {
        mustConvert = true;
    }

    public void expectPause(long millis) {
        pauseMillis = millis;
    }

    public void made(NewData made) {
        data = made;
    }

    public Result result() {
        return new Result(List.copyOf(findings), mustConvert, pauseMillis, data);
    }
}
