package org.pgraft.fauxdb.query;

import com.ibm.icu.text.Collator;
import com.ibm.icu.text.RuleBasedCollator;
import com.ibm.icu.util.ULocale;
import de.bwaldvogel.mongo.bson.Document;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Values;

/**
 * The rules of a language for comparing strings. ICU provides them, as in MongoDB. FauxDB compares and sorts such
 * strings in memory; an index only narrows the search. Immutable.
 */
public final class Collation implements Comparator<Object> {
    /** Compares code points. It does not load ICU. */
    public static final Collation SIMPLE = new Collation(null, null);

    private static final Set<String> OPTIONS = Set.of(
            "locale",
            "strength",
            "caseLevel",
            "caseFirst",
            "numericOrdering",
            "alternate",
            "maxVariable",
            "normalization",
            "backwards",
            "version");
    /** The operators of expressions that compare values. */
    private static final Set<String> COMPARING = Set.of(
            "$eq",
            "$ne",
            "$gt",
            "$gte",
            "$lt",
            "$lte",
            "$cmp",
            "$in",
            "$indexOfArray",
            "$min",
            "$max",
            "$minN",
            "$maxN",
            "$setUnion",
            "$setIntersection",
            "$setDifference",
            "$setEquals",
            "$setIsSubset",
            "$sortArray");

    private final String locale;
    private final RuleBasedCollator collator;

    private Collation(String locale, RuleBasedCollator collator) {
        this.locale = locale;
        this.collator = collator;
    }

    /** @param specification empty for the simple collation */
    public static Collation parse(Document specification) {
        Fields fields = new Fields("collation", specification);
        if (specification.isEmpty() || fields.allow(OPTIONS).string("locale").equals("simple")) {
            return SIMPLE;
        }
        ULocale locale = new ULocale(fields.string("locale"));
        if (Arrays.stream(Collator.getAvailableULocales())
                .noneMatch(known -> known.getLanguage().equals(locale.getLanguage()))) {
            throw Code.BadValue.error("Field 'locale' is invalid in: " + specification);
        }
        RuleBasedCollator collator = (RuleBasedCollator) Collator.getInstance(locale);
        long strength = fields.count("strength", 3);
        if (strength < 1 || strength > 5) {
            throw Code.BadValue.error("Field 'strength' must be an integer 1 through 5. Got: " + strength);
        }
        collator.setStrength(strength == 5 ? Collator.IDENTICAL : (int) strength - 1);
        collator.setCaseLevel(fields.strictFlag("caseLevel", collator.isCaseLevel()));
        collator.setNumericCollation(fields.strictFlag("numericOrdering", false));
        collator.setFrenchCollation(fields.strictFlag("backwards", collator.isFrenchCollation()));
        if (fields.has("normalization")) {
            collator.setDecomposition(
                    fields.strictFlag("normalization", false)
                            ? Collator.CANONICAL_DECOMPOSITION
                            : Collator.NO_DECOMPOSITION);
        }
        if (fields.has("caseFirst")) {
            collator.setUpperCaseFirst(
                    choice(fields, "caseFirst", "upper|lower|off").equals("upper"));
            collator.setLowerCaseFirst(fields.string("caseFirst").equals("lower"));
        }
        if (fields.has("alternate")) {
            collator.setAlternateHandlingShifted(
                    choice(fields, "alternate", "shifted|non-ignorable").equals("shifted"));
        }
        if (fields.has("maxVariable")) {
            collator.setMaxVariable(
                    choice(fields, "maxVariable", "punct|space").equals("space")
                            ? Collator.ReorderCodes.SPACE
                            : Collator.ReorderCodes.PUNCTUATION);
        }
        collator.freeze();
        return new Collation(fields.string("locale"), collator);
    }

    private static String choice(Fields fields, String name, String allowed) {
        if (!fields.string(name).matches(allowed)) {
            throw Code.BadValue.error("Field '" + name + "' of a collation must be one of " + allowed);
        }
        return fields.string(name);
    }

    public boolean isSimple() {
        return collator == null;
    }

    /** All options, as the lists of collections and indexes show them; null for the simple collation. */
    public Document specification() {
        return isSimple()
                ? null
                : new Document("locale", locale)
                        .append("caseLevel", collator.isCaseLevel())
                        .append("caseFirst", caseFirst("off"))
                        .append("strength", strength())
                        .append("numericOrdering", collator.getNumericCollation())
                        .append("alternate", collator.isAlternateHandlingShifted() ? "shifted" : "non-ignorable")
                        .append("maxVariable", maxVariable())
                        .append("normalization", normalizes())
                        .append("backwards", collator.isFrenchCollation());
    }

    /** The locale with all options, for CREATE COLLATION. */
    public String languageTag() {
        return new ULocale.Builder()
                .setLocale(new ULocale(locale))
                .setUnicodeLocaleKeyword("ks", strength() == 5 ? "identic" : "level" + strength())
                .setUnicodeLocaleKeyword("kc", "" + collator.isCaseLevel())
                .setUnicodeLocaleKeyword("kf", caseFirst("false"))
                .setUnicodeLocaleKeyword("kn", "" + collator.getNumericCollation())
                .setUnicodeLocaleKeyword("kk", "" + normalizes())
                .setUnicodeLocaleKeyword("ka", collator.isAlternateHandlingShifted() ? "shifted" : "noignore")
                .setUnicodeLocaleKeyword("kv", maxVariable())
                .setUnicodeLocaleKeyword("kb", "" + collator.isFrenchCollation())
                .build()
                .toLanguageTag();
    }

    private int strength() {
        return Math.min(collator.getStrength() + 1, 5);
    }

    private String caseFirst(String neither) {
        return collator.isUpperCaseFirst() ? "upper" : collator.isLowerCaseFirst() ? "lower" : neither;
    }

    private String maxVariable() {
        return collator.getMaxVariable() == Collator.ReorderCodes.SPACE ? "space" : "punct";
    }

    private boolean normalizes() {
        return collator.getDecomposition() == Collator.CANONICAL_DECOMPOSITION;
    }

    @Override
    public int compare(Object a, Object b) {
        return isSimple() ? Values.compare(a, b) : Values.compare(key(a), key(b));
    }

    /** A copy of the value in which each string is replaced with text that sorts as the string should. */
    Object key(Object value) {
        if (value instanceof Document document) {
            Document keys = new Document();
            document.forEach((name, field) -> keys.put(name, key(field)));
            return keys;
        } else if (value instanceof List<?> list) {
            return list.stream().map(this::key).toList();
        }
        return Values.rank(value) != Values.Rank.STRING
                ? value
                : new String(collator.getCollationKey(Values.text(value)).toByteArray(), StandardCharsets.ISO_8859_1);
    }

    /** Whether a collation matters for a comparison with this value. */
    public static boolean hasString(Object value) {
        return value instanceof Document document
                ? document.values().stream().anyMatch(Collation::hasString)
                : value instanceof List<?> list
                        ? list.stream().anyMatch(Collation::hasString)
                        : Values.rank(value) == Values.Rank.STRING;
    }

    /** The filter with this collation. Its conditions without strings remain as they are, so they can use indexes. */
    public Filter apply(Filter filter) {
        if (isSimple()) {
            return filter;
        } else if (filter instanceof Filter.And and) {
            return new Filter.And(and.parts().stream().map(this::apply).toList());
        } else if (filter instanceof Filter.Or or) {
            return new Filter.Or(or.parts().stream().map(this::apply).toList());
        } else if (filter instanceof Filter.Not not) {
            return new Filter.Not(apply(not.part()));
        } else if (filter instanceof Filter.ElemMatch match) {
            return new Filter.ElemMatch(match.path(), apply(match.element()), match.onlyDocuments());
        } else if (filter instanceof Filter.In in && in.values().stream().anyMatch(Collation::hasString)) {
            Set<Object> keys = new TreeSet<>(Values::compare);
            in.values().forEach(value -> keys.add(key(value)));
            return new Filter.Collated(in, this, value -> keys.contains(key(value)));
        } else if (filter instanceof Filter.Range range && hasString(range.bound())) {
            Filter.Range keys = new Filter.Range(range.path(), range.greater(), range.inclusive(), key(range.bound()));
            return new Filter.Collated(range, this, value -> keys.accepts(key(value)));
        }
        return filter;
    }

    /** Fails unless the collation is simple. This is for operators that would ignore it. */
    public void refuse(String feature) {
        if (!isSimple()) {
            throw Code.unsupported(feature + " with a collation");
        }
    }

    /** Refuses an expression that compares values. */
    void checkExpression(Object source) {
        if (!isSimple() && source instanceof Document document) {
            document.keySet().stream()
                    .filter(COMPARING::contains)
                    .forEach(operator -> refuse("the expression " + operator));
            document.values().forEach(this::checkExpression);
        } else if (!isSimple() && source instanceof List<?> list) {
            list.forEach(this::checkExpression);
        }
    }
}
