package org.pgraft.node.protocol;

import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;

/** The content of a decoded message as lines {@code path=value}. A field that is added later only adds lines. */
final class Contents {
    private Contents() {}

    static List<String> of(Object value) throws ReflectiveOperationException {
        List<String> lines = new ArrayList<>();
        add(lines, "", value);
        return lines;
    }

    static String hex(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    private static void add(List<String> lines, String path, Object value) throws ReflectiveOperationException {
        if (value instanceof Record) {
            if (value instanceof Request request) {
                lines.add(path + ".type=" + request.type());
            }
            for (RecordComponent component : value.getClass().getRecordComponents()) {
                Method accessor = component.getAccessor();
                accessor.setAccessible(true);
                add(lines, path + "." + component.getName(), accessor.invoke(value));
            }
        } else if (value instanceof MessageLite message) {
            for (String field : Protos.fields(message.getClass())) {
                add(lines, path + "." + field, Protos.get(message, field));
            }
        } else if (value instanceof Map<?, ?> map) {
            lines.add(path + ".size=" + map.size());
            for (Object key : sorted(map.keySet())) {
                add(lines, path + "[" + key + "]", map.get(key));
            }
        } else if (value instanceof Collection<?> all) {
            lines.add(path + ".size=" + all.size());
            int index = 0;
            for (Object element : all instanceof List ? all : sorted(all)) {
                add(lines, path + "[" + index++ + "]", element);
            }
        } else if (value instanceof Optional<?> optional) {
            add(lines, path, optional.orElse(null));
        } else if (value instanceof ByteString bytes) {
            add(lines, path, bytes.asReadOnlyByteBuffer());
        } else {
            lines.add(path + "=" + (value instanceof ByteBuffer bytes ? hex(bytes) : value));
        }
    }

    /** The order of a set differs between two runs, also within its elements. */
    private static Collection<Object> sorted(Collection<?> set) throws ReflectiveOperationException {
        Map<String, Object> sorted = new TreeMap<>();
        for (Object element : set) {
            sorted.put(of(element).toString(), element);
        }
        return sorted.values();
    }
}
