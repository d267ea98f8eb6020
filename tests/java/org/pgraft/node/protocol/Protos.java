package org.pgraft.node.protocol;

import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.pgraft.shared.os.DurableFile;

/** Finds and fills the protobuf messages. It uses reflection, because the generated code has no descriptors. */
final class Protos {
    private static final Pattern OUTER_CLASS = Pattern.compile("java_outer_classname = \"(\\w+)\"");
    private static final String NUMBER = "_FIELD_NUMBER";

    private final Set<Class<?>> nested = new HashSet<>();
    private int count;

    private Protos() {}

    /** Returns each message that is not part of another one, with a value in each field. */
    static List<MessageLite> topLevel() throws IOException, ReflectiveOperationException {
        Protos protos = new Protos();
        List<MessageLite> all = new ArrayList<>();
        for (Path file : DurableFile.list(Path.of("java/org/pgraft/node/proto"))) {
            Matcher outer = OUTER_CLASS.matcher(Files.readString(file));
            if (outer.find()) {
                for (Class<?> type :
                        Class.forName("org.pgraft.node.proto." + outer.group(1)).getClasses()) {
                    if (MessageLite.class.isAssignableFrom(type)) {
                        protos.count = 0;
                        all.add(protos.filled(type));
                    }
                }
            }
        }
        all.removeIf(message -> protos.nested.contains(message.getClass()));
        all.sort(Comparator.comparing(message -> message.getClass().getName()));
        return all;
    }

    static List<String> fields(Class<?> type) {
        return Stream.of(type.getFields())
                .map(field -> field.getName())
                .filter(name -> name.endsWith(NUMBER))
                .map(name -> name.replace(NUMBER, "").toLowerCase(Locale.ROOT))
                .sorted()
                .toList();
    }

    static Object get(MessageLite message, String field) throws ReflectiveOperationException {
        for (String suffix : List.of("List", "Map", "")) {
            Optional<Method> getter = method(message.getClass(), "get" + field + suffix, 0);
            if (getter.isPresent()) {
                return getter.get().invoke(message);
            }
        }
        throw new NoSuchMethodException(field);
    }

    private MessageLite filled(Class<?> type) throws ReflectiveOperationException {
        MessageLite.Builder builder =
                (MessageLite.Builder) type.getMethod("newBuilder").invoke(null);
        for (String field : fields(type)) {
            Method setter = method(builder.getClass(), "set" + field, 1)
                    .or(() -> method(builder.getClass(), "add" + field, 1))
                    .or(() -> method(builder.getClass(), "put" + field, 2))
                    .orElseThrow();
            List<Object> arguments = new ArrayList<>();
            for (Class<?> parameter : setter.getParameterTypes()) {
                arguments.add(value(parameter));
            }
            setter.invoke(builder, arguments.toArray());
        }
        return builder.build();
    }

    /** The values differ, so that two exchanged fields are noticed. */
    private Object value(Class<?> type) throws ReflectiveOperationException {
        count++;
        if (type.isEnum()) {
            return type.getEnumConstants()[type.getEnumConstants().length - 1];
        }
        if (MessageLite.class.isAssignableFrom(type)) {
            nested.add(type);
            return filled(type);
        }
        return switch (type.getSimpleName()) {
            case "boolean" -> true;
            case "int" -> count;
            case "long" -> (1L << 33) + count;
            case "String" -> "text" + count;
            case "ByteString" -> ByteString.copyFromUtf8("bytes" + count);
            default -> throw new IllegalArgumentException("there is no sample of " + type);
        };
    }

    private static Optional<Method> method(Class<?> type, String name, int parameters) {
        return Stream.of(type.getDeclaredMethods())
                .filter(method -> method.getName().equalsIgnoreCase(name.replace("_", "")))
                .filter(method -> method.getParameterCount() == parameters)
                .filter(method ->
                        Stream.of(method.getParameterTypes()).noneMatch(MessageLite.Builder.class::isAssignableFrom))
                .findAny();
    }
}
