package org.pgraft.fauxdb.query;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.bson.Fields;
import org.pgraft.fauxdb.bson.Json;

/**
 * The operand of {@code $text}. A document matches if it has one of the words, all phrases, and nothing excluded.
 *
 * @param words PostgreSQL splits and stems them, as it does for the index
 * @param language null for the language of the index
 */
public record TextSearch(
        String words,
        String excludedWords,
        List<String> phrases,
        List<String> excludedPhrases,
        String language,
        boolean caseSensitive,
        boolean diacriticSensitive) {
    private static final Pattern TOKEN = Pattern.compile("(?<minus>(?<!\\S)-)?(?:\"(?<phrase>[^\"]*)\"|[^\\s\"]+)");

    /** The same as in {@code fauxdb.text_terms()}. */
    private static final Pattern LANGUAGES = Pattern.compile("(?i)none|da|danish|nl|dutch|en|english|fi|finnish"
            + "|fr|french|de|german|hu|hungarian|it|italian|nb|norwegian|pt|portuguese|ro|romanian|ru|russian"
            + "|es|spanish|sv|swedish|tr|turkish");

    static TextSearch parse(Object operand) {
        Fields fields = Fields.of("$text", operand)
                .allow(Set.of("$search", "$language", "$caseSensitive", "$diacriticSensitive"));
        StringJoiner words = new StringJoiner(" ");
        StringJoiner excludedWords = new StringJoiner(" ");
        List<String> phrases = new ArrayList<>();
        List<String> excludedPhrases = new ArrayList<>();
        Matcher token = TOKEN.matcher(Json.escape(fields.string("$search")));
        while (token.find()) {
            boolean excluded = token.group("minus") != null;
            String phrase = token.group("phrase");
            if (phrase == null) {
                (excluded ? excludedWords : words).add(token.group());
            } else if (excluded) {
                excludedPhrases.add(phrase);
            } else {
                phrases.add(phrase);
                words.add(phrase);
            }
        }
        return new TextSearch(
                words.toString(),
                excludedWords.toString(),
                phrases,
                excludedPhrases,
                fields.has("$language") ? checkLanguage(fields.string("$language"), Code.BadValue) : null,
                fields.flag("$caseSensitive", false),
                fields.flag("$diacriticSensitive", false));
    }

    /** Returns the name of a language, or fails with the code. */
    public static String checkLanguage(String name, Code code) {
        if (!LANGUAGES.matcher(name).matches()) {
            throw code.error("unsupported language: \"" + name + "\"");
        }
        return name;
    }

    /** Whether every document that the index has for one of the words matches. */
    public boolean hasOnlyWords() {
        return excludedWords.isEmpty()
                && phrases.isEmpty()
                && excludedPhrases.isEmpty()
                && !caseSensitive
                && !diacriticSensitive;
    }
}
