package io.github.chronik.test;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.UUID;

/**
 * A copy of the jar's chronik-server, in a new directory that only this user can enter. Each start has its own, and
 * removes it once the server runs, so JVMs share nothing and a killed one leaves nothing. Windows cannot remove a
 * running program: there the copy stays until the cluster stops, and remains if the JVM is killed.
 */
final class Program {
    private static final String OS = system();

    /**
     * Writes $2 bytes of its input to $1, prints an empty line, and removes the directory $0 when its input closes,
     * also if that is because the JVM was killed. If the JVM wrote the file itself, a process that another thread
     * starts could inherit the descriptor, and running the file would fail with "Text file busy".
     */
    private static final String KEEPER = """
            trap '' HUP INT PIPE TERM
            mkdir -m 700 "$0" || exit
            head -c "$2" >"$1" && chmod 700 "$1" && echo && read -r line
            rm -rf "$0"
            """;

    private final Path directory = Path.of(System.getProperty("java.io.tmpdir"), "chroniktest-" + UUID.randomUUID()).toAbsolutePath();
    private final Path file = directory.resolve(OS.equals("windows") ? "chronik-server.exe" : "chronik-server");
    private Process keeper;

    Path unpack() throws IOException {
        var platform = OS + "-" + System.getProperty("os.arch").replace("x86_64", "amd64").replace("aarch64", "arm64");
        var resource = Program.class.getResource(platform + "/" + file.getFileName());
        if (resource == null) {
            throw new IllegalStateException("this jar of chroniktest is for another platform: install the one for " + platform);
        }
        var connection = resource.openConnection();
        try (var packed = connection.getInputStream()) {
            if (OS.equals("windows")) {
                Files.createDirectory(directory);
                Files.copy(packed, file);
                return file;
            }
            var size = Long.toString(connection.getContentLengthLong());
            keeper = new ProcessBuilder("/bin/sh", "-c", KEEPER, directory.toString(), file.toString(), size).redirectErrorStream(true).start();
            packed.transferTo(keeper.getOutputStream());
            keeper.getOutputStream().flush();
        }
        var answer = keeper.inputReader().readLine();
        if (!"".equals(answer)) {
            throw new IOException(answer);
        }
        return file;
    }

    void remove() {
        file.toFile().delete();
        directory.toFile().delete();
        if (keeper != null) {
            keeper.destroy(); // It ignores the signal, but its input closes too.
        }
    }

    /** Returns the operating system as the release's files name it. */
    private static String system() {
        var name = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        return name.startsWith("windows") ? "windows" : name.startsWith("mac") ? "darwin" : name;
    }
}
