package org.pgraft.tool.certificates;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.pgraft.tool.cli.Action;
import org.pgraft.tool.cli.Output;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.machine.Account;
import org.pgraft.tool.machine.PathTrust;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The group of commands {@code pgraft certificates}. */
@Command(
        name = "certificates",
        header = "Create certificates for a cluster that is set up by settings.",
        description = {
            "You do not need these commands after pgraft init, because such a cluster creates and renews its"
                    + " certificates itself.",
            "Copy ca.crt, NAME.crt and NAME.key to each member. Keep ca.key secret: it can create new members."
        },
        subcommands = {
            CertificatesCommand.Authority.class,
            CertificatesCommand.Member.class,
            CertificatesCommand.RenewAuthority.class,
            CertificatesCommand.ForgetOldAuthority.class,
            CertificatesCommand.Listing.class
        })
public final class CertificatesCommand {
    abstract static class InDirectory implements Action {
        @Option(
                names = "--dir",
                paramLabel = "DIR",
                description = "Directory of the certificates. Default: ./pgraft-certificates.")
        private Path path = Path.of("pgraft-certificates");

        @Override
        public final void run(Output out) throws IOException {
            final AuthorityDirectory directory = new AuthorityDirectory(path.toAbsolutePath());
            if (Account.isRoot()) {
                avoidLinksOfServers(directory.path());
            }
            out.field("directory", directory.path().toString());
            runIn(directory, out);
        }

        /** Root does not write where the user of the servers could replace a file by a link. */
        private static void avoidLinksOfServers(Path directory) throws IOException {
            if (!Files.exists(directory)) {
                avoidLinksOfServers(directory.getParent());
            } else if (PathTrust.of(directory).endangersRoot()) {
                Account.ofServers().orElseThrow().become();
            }
        }

        abstract void runIn(AuthorityDirectory directory, Output out) throws IOException;
    }

    @Command(name = "authority", header = "Create an authority.")
    static final class Authority extends InDirectory {
        @Option(names = "--days", paramLabel = "N", description = "Validity. Default: 3650.")
        private int days = 3650;

        @Override
        void runIn(AuthorityDirectory directory, Output out) throws IOException {
            directory.create(validity(days));
            out.say("created an authority in " + directory.path()
                    + "; keep ca.key secret, and copy ca.crt to all members");
        }
    }

    @Command(name = "member", header = "Create or renew the certificate of a member.")
    static final class Member extends InDirectory {
        @Parameters(index = "0", paramLabel = "NAME", description = "Name of the certificate and of its files.")
        private String name;

        @Parameters(
                index = "1..*",
                arity = "1..*",
                paramLabel = "ADDRESS",
                description = "IP address or host name under which the other members reach it.")
        private List<String> addresses;

        @Option(names = "--days", paramLabel = "N", description = "Validity. Default: 365.")
        private int days = 365;

        @Override
        void runIn(AuthorityDirectory directory, Output out) throws IOException {
            directory.sign(name, addresses, validity(days));
            out.say("signed " + directory.path().resolve(name + ".crt") + " for " + String.join(" ", addresses));
        }
    }

    @Command(
            name = "renew-authority",
            header = "Create a new authority.",
            description = "ca.crt then contains both the new and the old one.")
    static final class RenewAuthority extends InDirectory {
        @Option(names = "--days", paramLabel = "N", description = "Validity. Default: 3650.")
        private int days = 3650;

        @Override
        void runIn(AuthorityDirectory directory, Output out) throws IOException {
            directory.renew(validity(days));
            out.say("created a new authority; copy ca.crt to all members, then renew their certificates");
        }
    }

    @Command(
            name = "forget-old-authority",
            header = "Remove the old authority from ca.crt.",
            description = "Fails while a certificate signed by it exists.")
    static final class ForgetOldAuthority extends InDirectory {
        @Override
        void runIn(AuthorityDirectory directory, Output out) throws IOException {
            directory.forgetOld();
            out.say("removed the old authority from ca.crt; copy ca.crt to all members");
        }
    }

    @Command(name = "list", header = "List the certificates with their authority, addresses and expiry.")
    static final class Listing extends InDirectory {
        @Override
        void runIn(AuthorityDirectory directory, Output out) throws IOException {
            out.table("certificates", directory.list());
        }
    }

    private static Duration validity(int days) {
        if (days < 1 || days > 99_999) {
            throw ToolException.usage("invalid number of days: \"" + days + "\"", "Specify 1 to 99999.");
        }
        return Duration.ofDays(days);
    }
}
