package org.pgraft.tool.machine;

import com.sun.jna.NativeLong;
import com.sun.jna.Platform;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the terminal of root from other users. A process can type commands into its controlling terminal. With any open
 * terminal, it can stay behind, and read what root types later.
 */
final class RootTerminal {
    /** O_RDWR and O_NOCTTY. */
    private static final int OPEN_FLAGS = 0x102;

    private static final NativeLong TIOCNOTTY = new NativeLong(0x5422);
    private static final NativeLong TIOCGWINSZ = new NativeLong(Platform.isPPC() ? 0x40087468L : 0x5413);
    private static final NativeLong TIOCSWINSZ = new NativeLong(Platform.isPPC() ? 0x80087467L : 0x5414);
    /** Also enough for {@code struct termios} and {@code struct winsize}. */
    private static final int BUFFER_BYTES = 4096;

    private static final int STOP_SECONDS = 10;
    private static final int RESIZE_MILLIS = 200;

    private static boolean inBackground;

    private RootTerminal() {}

    /** Gives up the controlling terminal. The process can still ask the user, and still receives Ctrl-C. */
    static void detach() throws IOException {
        final int terminal = Libc.open("/dev/tty", OPEN_FLAGS);
        if (terminal < 0) {
            return;
        }
        inBackground = Libc.tcgetpgrp(terminal) != Libc.getpgrp();
        // The leader would hang up its session. The launcher leaves that role only to the first process of a container.
        if (Libc.getsid(0) != ProcessHandle.current().pid()) {
            Libc.checked(Libc.ioctl(terminal, TIOCNOTTY, null), "give up the terminal");
        }
        Libc.close(terminal);
    }

    /** Whether a program would inherit a terminal. */
    static boolean isOpen() {
        return isTerminal(0) || isTerminal(1) || isTerminal(2);
    }

    private static boolean isTerminal(int descriptor) {
        return Libc.isatty(descriptor) == 1;
    }

    /** Runs a program on a new terminal, copies between the two terminals, and returns the exit status. */
    static int relay(ProcessBuilder program, boolean readsInput) throws IOException, InterruptedException {
        final int master = Libc.checked(Libc.open("/dev/ptmx", OPEN_FLAGS), "create a terminal");
        Libc.checked(Libc.unlockpt(master), "unlock the new terminal");
        final File other = new File(Libc.ptsname(master));
        final boolean typed = readsInput && isTerminal(0) && !inBackground;
        final boolean interactive = typed && isTerminal(1);
        final byte[] mode = new byte[BUFFER_BYTES];
        // Only one of the two terminals edits lines, and translates their ends.
        final int raw = interactive ? 0 : master;
        Libc.checked(Libc.tcgetattr(raw, mode), "read the mode of the terminal");
        Libc.tcsetattr(master, 0, mode);
        final byte[] rawMode = mode.clone();
        Libc.cfmakeraw(rawMode);
        copySize(master);

        program.inheritIO();
        if (isTerminal(0)) {
            program.redirectInput(
                    interactive ? Redirect.from(other) : typed ? Redirect.PIPE : Redirect.from(new File("/dev/null")));
        }
        if (isTerminal(1)) {
            program.redirectOutput(other);
        }
        if (isTerminal(2)) {
            program.redirectError(other);
        }
        if (interactive) {
            program.command().addAll(0, List.of("setsid", "--wait", "--ctty"));
        }
        Runtime.getRuntime().addShutdownHook(new Thread(() -> Libc.tcsetattr(raw, 0, mode)));
        Libc.checked(Libc.tcsetattr(raw, 0, rawMode), "set the mode of the terminal");
        final Process process = program.start();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(process)));
        if (typed) {
            new Thread(interactive ? () -> copy(0, master) : () -> copyLines(process)).start();
        }
        final Thread output = new Thread(() -> copy(master, isTerminal(1) ? 1 : 2));
        if (isTerminal(1) || isTerminal(2)) {
            output.start();
        }
        while (!process.waitFor(RESIZE_MILLIS, TimeUnit.MILLISECONDS)) {
            copySize(master);
        }
        // A process that stays behind can keep the new terminal open.
        output.join(TimeUnit.SECONDS.toMillis(STOP_SECONDS));
        return process.exitValue();
    }

    private static void copySize(int master) {
        final byte[] size = new byte[BUFFER_BYTES];
        if (Libc.ioctl(1, TIOCGWINSZ, size) == 0) {
            Libc.ioctl(master, TIOCSWINSZ, size);
        }
    }

    /** Returns when one side is closed. */
    private static void copy(int from, int to) {
        final byte[] bytes = new byte[BUFFER_BYTES];
        int count;
        while ((count = Libc.read(from, bytes, new NativeLong(bytes.length)).intValue()) > 0) {
            while (count > 0) {
                final int written = Libc.write(to, bytes, new NativeLong(count)).intValue();
                if (written < 0) {
                    return;
                }
                count -= written;
                System.arraycopy(bytes, written, bytes, 0, count);
            }
        }
    }

    private static void copyLines(Process process) {
        try (OutputStream input = process.getOutputStream()) {
            for (int next = System.in.read(); next >= 0; next = System.in.read()) {
                input.write(next);
                input.flush();
            }
        } catch (IOException e) {
            // The program has ended, or reads no more.
        }
    }

    private static void stop(Process process) {
        process.destroy();
        process.onExit()
                .completeOnTimeout(process, STOP_SECONDS, TimeUnit.SECONDS)
                .join();
    }
}
