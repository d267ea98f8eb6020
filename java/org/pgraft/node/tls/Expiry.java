package org.pgraft.node.tls;

import java.nio.file.Path;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * When the certificates or a revocation list of a file can no longer be used.
 *
 * @param kind what expires, for messages
 * @param setting the setting that names the file
 * @param relevantFrom before this time, the expiry is not shown
 */
public record Expiry(String kind, String setting, Path file, Instant time, Instant relevantFrom) {
    private static final Comparator<X509Certificate> BY_END = Comparator.comparing(X509Certificate::getNotAfter);

    /** A chain expires with the first of its certificates. Empty for an empty chain. */
    static Optional<Expiry> ofChain(String setting, Path file, List<X509Certificate> chain) {
        return chain.stream()
                .min(BY_END)
                .map(first -> new Expiry(
                        "certificate", setting, file, first.getNotAfter().toInstant(), Instant.MIN));
    }

    /** Many lists are valid for only some days. So a list counts only in the last quarter of its validity. */
    static Expiry ofRevocationList(String setting, Path file, X509CRL list) {
        final Instant end = list.getNextUpdate().toInstant();
        final Duration validity = Duration.between(list.getThisUpdate().toInstant(), end);
        return new Expiry("revocation list", setting, file, end, end.minus(validity.dividedBy(4)));
    }

    /**
     * Only the authorities that have signed the chain count, because a file can also contain former and unrelated ones.
     * Of authorities with the same name, the one that expires last counts. Empty if none of them has signed it.
     */
    static Optional<Expiry> ofAuthorities(
            String setting, Path file, List<X509Certificate> authorities, List<X509Certificate> chain) {
        final List<X509Certificate> signers = new ArrayList<>();
        final List<X509Certificate> signed = new ArrayList<>(chain);
        for (int i = 0; i < signed.size(); i++) {
            final X509Certificate certificate = signed.get(i);
            authorities.stream()
                    .filter(authority ->
                            authority.getSubjectX500Principal().equals(certificate.getIssuerX500Principal()))
                    .max(BY_END)
                    .filter(signer -> !signers.contains(signer))
                    .ifPresent(signer -> {
                        signers.add(signer);
                        signed.add(signer);
                    });
        }
        return ofChain(setting, file, signers);
    }
}
