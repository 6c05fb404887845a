import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs programs one after the other in one JVM. A line of input is a class and its arguments, with tabs between them.
 * The answer is "ok", the exit code, and in Base64 all that the program has printed.
 */
public final class Toolbox {
    /** The logger keeps the stream that it finds first, so one stream serves all programs. */
    private static final ByteArrayOutputStream PRINTED = new ByteArrayOutputStream();

    public static void main(String[] args) throws Exception {
        PrintStream answers = System.out;
        System.setOut(new PrintStream(PRINTED, true, StandardCharsets.UTF_8));
        System.setErr(System.out);
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = lines.readLine()) != null; PRINTED.reset()) {
            String[] words = line.split("\t");
            answers.println(run(words[0], Arrays.copyOfRange(words, 1, words.length)));
        }
        System.exit(0);
    }

    private static String run(String program, String[] args) {
        // The first end counts: some tools catch the error that stands for their exit, and exit again.
        CompletableFuture<String> first = new CompletableFuture<>();
        Exit.setExitProcedure((code, message) -> {
            first.complete(answer(code));
            throw new Error("exit");
        });
        try {
            Class.forName(program).getMethod("main", String[].class).invoke(null, (Object) args);
            return first.getNow(answer(0));
        } catch (ReflectiveOperationException e) {
            e.printStackTrace();
            return first.getNow(answer(1));
        }
    }

    private static String answer(int code) {
        return "ok " + code + " " + Base64.getEncoder().encodeToString(PRINTED.toByteArray());
    }
}
