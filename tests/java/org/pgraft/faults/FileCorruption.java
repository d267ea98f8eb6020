package org.pgraft.faults;

import java.sql.SQLException;
import org.pgraft.harness.TestNode;

/** Corrupts one file in the pgraft directory of a node. The file can be restored. */
public final class FileCorruption {
    /** How the file is changed. */
    public enum Kind {
        TRUNCATED,
        FLIPPED,
        ZEROED,
        EMPTIED,
        DELETED
    }

    // Changes the middle of the file, if it has one. $1 is the file or a pattern, of which the newest match is used; $3
    // is the backup.
    private static final String SCRIPT = """
        set -e
        file=$(ls -d $1 | sort -V | tail -n 1)
        cp -a "$file" "$3"
        # without the preallocated zeros at the end of the log
        size=$(od -An -v -tx1 -w16 "$file" | awk '/[1-9a-f]/ { last = NR } END { print last * 16 }')
        middle=$((size / 2))
        case $2 in
          TRUNCATED) truncate -s $middle "$file" ;;
          FLIPPED)
            byte=$(od -An -tu1 -j $middle -N 1 "$file")
            printf "\\\\$(printf %03o $((byte ^ 4)))" | dd of="$file" bs=1 seek=$middle conv=notrunc status=none ;;
          ZEROED)
            count=$((size / 4 < 4096 ? size / 4 : 4096))
            dd if=/dev/zero of="$file" bs=1 seek=$middle count=$count conv=notrunc status=none ;;
          EMPTIED) : > "$file" ;;
          DELETED) rm "$file" ;;
        esac
        echo "$file"
        """;

    private final TestNode node;
    private final String file;
    private final String backup;

    private FileCorruption(TestNode node, String file, String backup) {
        this.node = node;
        this.file = file;
        this.backup = backup;
    }

    /**
     * Corrupts a file.
     *
     * @param pattern path below the pgraft directory, with shell wildcards
     */
    public static FileCorruption inject(TestNode node, String pattern, Kind kind) {
        String backup = node.host().directory() + "/backup";
        return new FileCorruption(
                node,
                node.host()
                        .run("sh", "-c", SCRIPT, "sh", node.engineData() + "/" + pattern, kind.name(), backup)
                        .orFail("corrupting " + pattern)
                        .text()
                        .trim(),
                backup);
    }

    /** Path of the file. */
    public String file() {
        return file;
    }

    /** Restores the file. */
    public void restore() {
        node.host().run("cp", "-a", backup, file).orFail("cp");
    }

    /**
     * Whether the engine refused to start, with a message that names the file, or its directory if the file is missing.
     */
    public boolean isDetected() throws SQLException {
        String status = node.text("SELECT concat_ws(': ', worker_state, message) FROM pgraft_node_status()");
        String directory = file.substring(0, file.lastIndexOf('/'));
        return status.startsWith("ERROR") && (status.contains(file) || status.contains("\"" + directory + "\""));
    }

    @Override
    public String toString() {
        return file;
    }
}
