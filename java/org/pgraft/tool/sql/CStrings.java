package org.pgraft.tool.sql;

import com.sun.jna.Memory;
import com.sun.jna.Native;
import com.sun.jna.Pointer;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;

/**
 * Converts between strings of C and Java. Names of databases and roles can have any encoding. So a byte that is not
 * valid in UTF-8 becomes an unpaired surrogate, and later the same byte again.
 */
final class CStrings {
    private static final int ESCAPE = 0xdc00;

    private CStrings() {}

    /** Returns null for NULL. */
    static String read(Pointer text) {
        if (text == null) {
            return null;
        }
        final ByteBuffer bytes = ByteBuffer.wrap(text.getByteArray(0, (int) text.indexOf(0, (byte) 0)));
        final CharBuffer characters = CharBuffer.allocate(bytes.remaining());
        final CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
        while (decoder.decode(bytes, characters, true).isError()) {
            characters.put((char) (ESCAPE | Byte.toUnsignedInt(bytes.get())));
        }
        return characters.flip().toString();
    }

    /** Returns the bytes with a terminating zero. */
    static byte[] bytes(String text) {
        final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        for (int character : text.codePoints().toArray()) {
            if ((character & ~0xff) == ESCAPE) {
                bytes.write(character);
            } else {
                bytes.writeBytes(Character.toString(character).getBytes(StandardCharsets.UTF_8));
            }
        }
        bytes.write(0);
        return bytes.toByteArray();
    }

    /** Returns a {@code char *[]} that ends with NULL. The caller closes it. */
    static Memory array(Collection<?> values) {
        final List<byte[]> texts = values.stream()
                .map(value -> value == null ? new byte[0] : bytes(value.toString()))
                .toList();
        long next = (texts.size() + 1L) * Native.POINTER_SIZE;
        final Memory array =
                new Memory(next + texts.stream().mapToLong(text -> text.length).sum());
        array.clear();
        for (int i = 0; i < texts.size(); i++) {
            final byte[] text = texts.get(i);
            if (text.length > 0) {
                array.write(next, text, 0, text.length);
                array.setPointer((long) i * Native.POINTER_SIZE, array.share(next));
                next += text.length;
            }
        }
        return array;
    }
}
