package io.github.chronik.test;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;
import java.util.UUID;

/**
 * A copy of the jar's chronik-server, in a new directory that only this user can enter. Each start has its own, and
 * removes it once the server runs, so JVMs share nothing and a killed one leaves nothing. Windows cannot remove a
 * running program: there the copy stays until the cluster stops, and remains if the JVM is killed.
 */
final class Program {
    private static final String OS = system();
    private final Path directory = Path.of(System.getProperty("java.io.tmpdir"), "chroniktest-" + UUID.randomUUID()).toAbsolutePath();
    private final Path file = directory.resolve(OS.equals("windows") ? "chronik-server.exe" : "chronik-server");
    private Process remover;

    Path unpack() throws IOException {
        var platform = OS + "-" + System.getProperty("os.arch").replace("x86_64", "amd64").replace("aarch64", "arm64");
        try (var packed = Program.class.getResourceAsStream(platform + "/" + file.getFileName())) {
            if (packed == null) {
                throw new IllegalStateException("this jar of chroniktest is for another platform: install the one for " + platform);
            }
            if (OS.equals("windows")) {
                Files.createDirectory(directory);
            } else {
                // The shell's input closes, and it removes the copy, if the JVM is killed before remove().
                var script = "trap '' HUP INT TERM; read line; rm -rf \"$0\"";
                remover = new ProcessBuilder("/bin/sh", "-c", script, directory.toString()).start();
                Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            }
            Files.copy(packed, file);
        }
        file.toFile().setExecutable(true);
        return file;
    }

    void remove() {
        file.toFile().delete();
        directory.toFile().delete();
        if (remover != null) {
            remover.destroyForcibly();
        }
    }

    /** Returns the operating system as the release's files name it. */
    private static String system() {
        var name = System.getProperty("os.name").toLowerCase(Locale.ROOT);
        return name.startsWith("windows") ? "windows" : name.startsWith("mac") ? "darwin" : name;
    }
}
