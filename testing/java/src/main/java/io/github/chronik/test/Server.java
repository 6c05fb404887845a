package io.github.chronik.test;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/** The process of {@code chronik-server dev --test}, which ends when its input closes. */
final class Server {
    final Map<String, List<String>> addresses;
    private final Program program = new Program();
    private final Process process;
    // Reads the answers, since an interrupt, as from @Timeout, does not end a read from a process.
    private final ExecutorService reader = Executors.newSingleThreadExecutor(task -> {
        var thread = new Thread(task, "chronik-server's answers");
        thread.setDaemon(true);
        return thread;
    });

    Server(List<String> flags) {
        try {
            var command = new ArrayList<>(List.of(program.unpack().toString(), "dev", "--test"));
            command.addAll(flags);
            process = new ProcessBuilder(command).redirectErrorStream(true).start();
            addresses = answer();
        } catch (IOException e) {
            throw new IllegalStateException("cannot run chronik-server from " + System.getProperty("java.io.tmpdir")
                    + ": set java.io.tmpdir to a writable directory that has 60 MB free and allows programs", e);
        } finally {
            program.remove();
        }
    }

    Map<String, List<String>> ask(String request) {
        try {
            return send(request).get();
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause().getMessage(), e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while waiting for " + request, e);
        }
    }

    private synchronized Future<Map<String, List<String>>> send(String request) {
        try {
            if (process.isAlive()) { // If it is not, its output says why.
                process.getOutputStream().write((request + "\n").getBytes(StandardCharsets.UTF_8));
                process.getOutputStream().flush();
            }
            return reader.submit(this::answer);
        } catch (IOException | RejectedExecutionException e) {
            throw new IllegalStateException("chronik-server has ended: " + e, e);
        }
    }

    /** Stops the cluster, and waits until its data is removed. */
    void close() {
        reader.shutdown();
        try {
            process.getOutputStream().close();
            process.waitFor(1, TimeUnit.MINUTES);
        } catch (IOException e) {
            // The server has ended already.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return; // The server ends by itself.
        }
        process.destroyForcibly();
        program.remove();
    }

    private Map<String, List<String>> answer() throws IOException {
        var output = process.inputReader(StandardCharsets.UTF_8);
        var message = new StringBuilder();
        for (String line; (line = output.readLine()) != null; ) {
            if (line.startsWith("{\"") || line.equals("{}")) {
                var answer = Json.members(line);
                if (answer.containsKey("error")) {
                    throw new IllegalStateException(answer.get("error").get(0));
                }
                return answer;
            }
            if (message.length() < 65536) {
                message.append('\n').append(line);
            }
        }
        throw new IllegalStateException("chronik-server ended with status " + process.onExit().join().exitValue() + message);
    }
}
