package org.pgraft.tool.sql;

import com.sun.jna.Callback;
import com.sun.jna.Native;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Pointer;
import com.sun.jna.ptr.PointerByReference;
import java.util.Objects;

/** The functions of libpq that the tool uses; see the chapter "libpq" of the PostgreSQL manual. */
final class Libpq {
    static final int CONNECTION_OK = 0;
    static final int FATAL_ERROR = 7;

    static {
        Native.register(Libpq.class, "libpq.so.5");
        // libpq prints warnings during the login unfiltered, before a receiver can be set. They can contain the name of
        // a database, and so control the terminal. This replaces only the stream of C; System.err is not affected.
        final Pointer nowhere = Objects.requireNonNull(fopen("/dev/null", "we"), "could not open /dev/null");
        NativeLibrary.getProcess().getGlobalVariableAddress("stderr").setPointer(0, nowhere);
    }

    private Libpq() {}

    interface NoticeReceiver extends Callback {
        void receive(Pointer argument, Pointer notice);
    }

    static native Pointer PQconninfoParse(byte[] text, PointerByReference error);

    static native Pointer PQconndefaults();

    static native void PQconninfoFree(Pointer options);

    static native Pointer PQconnectdbParams(Pointer names, Pointer values, int expandDatabase);

    static native int PQstatus(Pointer connection);

    static native Pointer PQerrorMessage(Pointer connection);

    static native Pointer PQparameterStatus(Pointer connection, String name);

    static native Pointer PQsetNoticeReceiver(Pointer connection, NoticeReceiver receiver, Pointer argument);

    static native int PQserverVersion(Pointer connection);

    static native int PQsocket(Pointer connection);

    static native int PQsendQueryParams(
            Pointer connection,
            byte[] statement,
            int count,
            Pointer types,
            Pointer values,
            Pointer lengths,
            Pointer formats,
            int resultFormat);

    static native int PQconsumeInput(Pointer connection);

    static native int PQisBusy(Pointer connection);

    static native Pointer PQgetResult(Pointer connection);

    static native int PQresultStatus(Pointer result);

    static native Pointer PQresultErrorField(Pointer result, int field);

    static native int PQntuples(Pointer result);

    static native int PQnfields(Pointer result);

    static native Pointer PQfname(Pointer result, int column);

    static native int PQftype(Pointer result, int column);

    static native int PQgetisnull(Pointer result, int row, int column);

    static native Pointer PQgetvalue(Pointer result, int row, int column);

    static native void PQclear(Pointer result);

    static native void PQfinish(Pointer connection);

    /** poll(2) of the C library, on which libpq depends. */
    static native int poll(Pointer descriptors, int count, int timeoutMillis);

    static native int geteuid();

    private static native Pointer fopen(String file, String mode);
}
