package org.pgraft.fauxdb.migration;

import com.mongodb.MongoException;
import de.bwaldvogel.mongo.exception.MongoServerException;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.util.List;
import java.util.Map;
import org.bson.BSONException;
import org.bson.json.JsonParseException;

/** The command {@code fauxdb check}; docs/move-from-mongodb.md describes it. */
public final class CheckCommand {
    private CheckCommand() {}

    /** @param arguments a source, and optionally the server with its copy */
    public static void main(String[] arguments) {
        System.getProperties().putIfAbsent("org.slf4j.simpleLogger.defaultLogLevel", "error");
        System.exit(run(List.of(arguments), System.out, System.err));
    }

    /** Returns the exit status: 0 without problems, 1 with problems, and 2 if the check could not finish. */
    public static int run(List<String> arguments, PrintStream output, PrintStream errors) {
        if (arguments.isEmpty() || arguments.size() > 2) {
            errors.println("usage: fauxdb check SOURCE [TARGET]");
            return 2;
        }
        try (OpenFiles files = new OpenFiles();
                Source source = Source.open(resolve(arguments.get(0)), files);
                LiveServer target = arguments.size() == 2 ? new LiveServer(resolve(arguments.get(1))) : null) {
            Map<Name, Description> collections = source.collections();
            if (collections.isEmpty()) {
                // A misspelled name must not look like a success.
                throw new IllegalArgumentException("the source has no collections");
            }
            Report report = new Report();
            String summary = target == null
                    ? new Assessment(report).run(source, collections)
                    : new Comparison(target, report).run(source, collections);
            int indexes = collections.values().stream()
                    .mapToInt(collection -> collection.indexes().size())
                    .sum();
            report.print(output, "collections: " + collections.size() + ", indexes: " + indexes + ", " + summary);
            return report.isEmpty() ? 0 : 1;
        } catch (FileSystemException e) {
            errors.println("fauxdb: could not read file \"" + e.getFile() + "\"");
        } catch (IOException
                | UncheckedIOException
                | IllegalArgumentException
                | MongoException
                | MongoServerException
                | BSONException
                | JsonParseException e) {
            errors.println("fauxdb: " + e.getMessage());
        }
        return 2;
    }

    /** Other users can see a password in the arguments, but not in the environment. */
    private static String resolve(String argument) {
        String value = argument.startsWith("env:") ? System.getenv(argument.substring(4)) : argument;
        if (value == null || value.isEmpty()) {
            throw new IllegalArgumentException("argument \"" + argument + "\" has no value");
        }
        return value;
    }
}
