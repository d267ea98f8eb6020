package org.pgraft.fauxdb.storage;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.pgraft.fauxdb.bson.Code;

/**
 * SQL text with the values of its parameters. Text from a client enters SQL only as a parameter, or through {@link #literal} and
 * {@link #identifier}.
 */
public record Sql(String text, List<Object> parameters) {
  static final Sql TRUE = of("true");

  public static Sql of(String text, Object... parameters) {
    return new Sql(text, Arrays.asList(parameters));
  }

  /** Concatenates strings, which are SQL text, and other instances. */
  static Sql concat(Object... parts) {
    return join("", Arrays.stream(parts).map(part -> part instanceof Sql sql ? sql : of(part.toString())).toList());
  }

  static Sql join(String separator, List<Sql> parts) {
    List<Object> parameters = new ArrayList<>();
    parts.forEach(part -> parameters.addAll(part.parameters));
    return new Sql(String.join(separator, parts.stream().map(Sql::text).toList()), parameters);
  }

  /** The result does not depend on {@code standard_conforming_strings}. */
  static String literal(String value) {
    return value.contains("\\") ? " E" + quote(value.replace("\\", "\\\\"), "'") : quote(value, "'");
  }

  static String identifier(String name) {
    return quote(name, "\"");
  }

  private static String quote(String text, String quote) {
    if (text.indexOf(0) >= 0) {
      throw Code.BadValue.error("names must not contain the character NUL");
    }
    return quote + text.replace(quote, quote + quote) + quote;
  }
}
