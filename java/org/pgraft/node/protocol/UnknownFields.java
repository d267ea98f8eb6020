package org.pgraft.node.protocol;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.stream.Stream;
import org.apache.ratis.thirdparty.com.google.protobuf.GeneratedMessageLite;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSetLite;

/**
 * Finds what the parser of protobuf has not understood: unknown fields, and unknown constants of enums. Classes without
 * descriptors have no method for this, so it needs reflection. Stateless.
 */
final class UnknownFields {
    /** The fields of the objects of a generated class, including the one in which they keep what is unknown. */
    private static final ClassValue<List<Field>> FIELDS = new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
            final List<Field> fields = Stream.of(type, GeneratedMessageLite.class)
                    .flatMap(declaring -> Stream.of(declaring.getDeclaredFields()))
                    .filter(field -> !Modifier.isStatic(field.getModifiers()))
                    .filter(field -> !field.getType().isPrimitive())
                    .toList();
            fields.forEach(field -> field.setAccessible(true));
            return fields;
        }
    };

    private UnknownFields() {}

    /**
     * Returns a message for the log. All members must understand all of it, because it changes their state.
     *
     * @throws PgraftException if the message, or one within it, has an unknown field or constant
     */
    static <T> T refuse(T message) throws PgraftException {
        if (areIn(message)) {
            throw PgraftException.notUnderstood(
                    SqlState.NOT_SUPPORTED, "request has a field that is not supported by this node");
        }
        return message;
    }

    private static boolean areIn(Object value) {
        if (value instanceof UnknownFieldSetLite unknown) {
            return unknown.getSerializedSize() > 0;
        }
        if (value instanceof List<?> repeated) {
            return repeated.stream().anyMatch(UnknownFields::areIn);
        }
        return value instanceof GeneratedMessageLite
                && FIELDS.get(value.getClass()).stream().anyMatch(field -> areIn(read(field, value)));
    }

    private static Object read(Field field, Object message) {
        try {
            return field.get(message);
        } catch (IllegalAccessException e) {
            throw new IllegalStateException("the field was made accessible", e);
        }
    }
}
