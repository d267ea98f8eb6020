package org.pgraft.tool.setup;

import java.util.List;
import java.util.Optional;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.cluster.MemberStatus;
import org.pgraft.tool.cluster.Members;

/** The site of a member, as its settings describe it. */
record Site(String name, boolean readOnly) {
    /** The default of {@code pgraft.site}. */
    static final String DEFAULT = "main";

    Site {
        name = name.isEmpty() ? DEFAULT : name;
    }

    /**
     * The site of a server that joins.
     *
     * @param wanted the site in the options or in its earlier settings
     * @param readOnly whether the options say so. Otherwise the members of the site decide
     */
    static Site among(Members members, Optional<String> wanted, boolean readOnly) {
        final List<String> sites = members.sites();
        if (wanted.isEmpty() && (sites.size() > 1 || readOnly)) {
            throw ToolException.usage(
                    readOnly ? "--read-only needs --site" : "the cluster has several sites",
                    "Specify --site. The present sites are " + String.join(", ", sites) + ".");
        }
        final String name = wanted.orElse(sites.isEmpty() ? DEFAULT : sites.get(0));
        final Optional<MemberStatus> other = members.first(member -> name.equals(member.site()));
        if (readOnly && other.filter(member -> !member.isAtReadOnlySite()).isPresent()) {
            throw ToolException.usage("site " + name + " is not read-only", "Choose another name with --site.");
        }
        return new Site(
                name, readOnly || other.filter(MemberStatus::isAtReadOnlySite).isPresent());
    }
}
