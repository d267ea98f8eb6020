package org.pgraft.shared.credentials;

import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.math.BigInteger;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.jcajce.provider.asymmetric.util.EC5Util;
import org.bouncycastle.math.ec.FixedPointCombMultiplier;
import org.bouncycastle.openssl.PEMParser;
import org.bouncycastle.openssl.jcajce.JcaPEMKeyConverter;
import org.bouncycastle.openssl.jcajce.JcaPEMWriter;
import org.bouncycastle.openssl.jcajce.JcaPKCS8Generator;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.IPAddress;

/**
 * Creates keys (P-256) and certificates (RFC 5280) with Bouncy Castle, which is not in the class path of the worker.
 */
public final class Certificates {
    /** No certificate depends on the clock at its creation, which can be far ahead. */
    private static final Instant START = Instant.parse("2000-01-01T00:00:00Z");

    /** Authorities do not expire (RFC 5280, section 4.1.2.5), because each client would need a new root then. */
    private static final Instant NEVER = Instant.parse("9999-12-31T23:59:59Z");

    private static final String CURVE = "secp256r1";
    private static final SecureRandom RANDOM = new SecureRandom();

    private Certificates() {}

    /** Creates a root authority with a unique name. The same seed of 32 bytes gives the same key and the same name. */
    static CertifiedKey root(byte[] seed) throws IOException {
        try {
            final KeyPair key = keyOf(seed);
            final X500Name name = uniqueName("pgraft root", key);
            return sign(asAuthority(builder(name, name, key.getPublic(), NEVER)), key.getPrivate(), key);
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException("could not create an authority: " + e.getMessage(), e);
        }
    }

    /** The same for an authority that a root signs. */
    static CertifiedKey authority(CertifiedKey root, byte[] seed) throws IOException {
        try {
            final KeyPair key = keyOf(seed);
            final X500Name name = uniqueName("pgraft authority", key);
            return sign(asAuthority(below(root, name, key, NEVER)), signer(root), key);
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException("could not create an authority: " + e.getMessage(), e);
        }
    }

    private static X509v3CertificateBuilder asAuthority(X509v3CertificateBuilder certificate) throws IOException {
        return certificate
                .addExtension(Extension.basicConstraints, true, new BasicConstraints(true))
                .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign | KeyUsage.cRLSign));
    }

    /** Creates a key, and a certificate for a TLS server and client with these IP addresses or host names. */
    public static CertifiedKey member(CertifiedKey authority, String name, List<String> hosts, Duration validity)
            throws IOException {
        final GeneralName[] names = hosts.stream()
                .map(host ->
                        new GeneralName(IPAddress.isValid(host) ? GeneralName.iPAddress : GeneralName.dNSName, host))
                .toArray(GeneralName[]::new);
        try {
            final KeyPair key = keyOf(HexFormat.of().parseHex(Generation.random(32)));
            return sign(
                    below(authority, name(name), key, Instant.now().plus(validity))
                            .addExtension(Extension.subjectAlternativeName, false, new GeneralNames(names))
                            .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
                            .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
                            .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(new KeyPurposeId[] {
                                KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth
                            })),
                    signer(authority),
                    key);
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IOException("could not create a certificate: " + e.getMessage(), e);
        }
    }

    private static X509v3CertificateBuilder below(CertifiedKey authority, X500Name name, KeyPair key, Instant end)
            throws IOException, GeneralSecurityException {
        if (!(read(authority.certificate()) instanceof X509CertificateHolder issuer)) {
            throw new IOException("the authority has no certificate");
        }
        return builder(issuer.getSubject(), name, key.getPublic(), end)
                .addExtension(
                        Extension.authorityKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(issuer.getSubjectPublicKeyInfo()));
    }

    private static PrivateKey signer(CertifiedKey authority) throws IOException {
        if (!(read(authority.key()) instanceof PrivateKeyInfo key)) {
            throw new IOException("the authority has no key in the format PKCS #8");
        }
        return new JcaPEMKeyConverter().getPrivateKey(key);
    }

    private static X500Name uniqueName(String kind, KeyPair key) {
        final int digits = ((ECPublicKey) key.getPublic()).getW().getAffineX().intValue();
        return name(kind + " " + HexFormat.of().toHexDigits(digits));
    }

    /** The private key is the seed, as a number from 1 to the order of the curve minus 1. */
    private static KeyPair keyOf(byte[] seed) throws GeneralSecurityException {
        final AlgorithmParameters named = AlgorithmParameters.getInstance("EC");
        named.init(new ECGenParameterSpec(CURVE));
        final ECParameterSpec curve = named.getParameterSpec(ECParameterSpec.class);
        final BigInteger secret = new BigInteger(1, seed)
                .mod(curve.getOrder().subtract(BigInteger.ONE))
                .add(BigInteger.ONE);
        final ECPoint point = EC5Util.convertPoint(new FixedPointCombMultiplier()
                .multiply(CustomNamedCurves.getByName(CURVE).getG(), secret));
        final KeyFactory keys = KeyFactory.getInstance("EC");
        return new KeyPair(
                keys.generatePublic(new ECPublicKeySpec(point, curve)),
                keys.generatePrivate(new ECPrivateKeySpec(secret, curve)));
    }

    private static X500Name name(String commonName) {
        return new X500NameBuilder().addRDN(BCStyle.CN, commonName).build();
    }

    private static X509v3CertificateBuilder builder(X500Name issuer, X500Name subject, PublicKey key, Instant end)
            throws IOException, GeneralSecurityException {

        return new JcaX509v3CertificateBuilder(
                        issuer, new BigInteger(127, RANDOM), Date.from(START), Date.from(end), subject, key)
                .addExtension(
                        Extension.subjectKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createSubjectKeyIdentifier(key));
    }

    private static CertifiedKey sign(X509v3CertificateBuilder certificate, PrivateKey signer, KeyPair subject)
            throws IOException, OperatorCreationException {
        return new CertifiedKey(
                write(certificate.build(new JcaContentSignerBuilder("SHA256withECDSA").build(signer))),
                write(new JcaPKCS8Generator(subject.getPrivate(), null)));
    }

    private static Object read(String pem) throws IOException {
        try (PEMParser parser = new PEMParser(new StringReader(pem))) {
            return parser.readObject();
        }
    }

    private static String write(Object object) throws IOException {
        final StringWriter text = new StringWriter();
        try (JcaPEMWriter writer = new JcaPEMWriter(text)) {
            writer.writeObject(object);
        }
        return text.toString();
    }
}
