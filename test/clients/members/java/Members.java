import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;

/** Runs members of groups as the lines of its input say; test/interop/groups/members.go has the list. */
public final class Members {
    public static void main(String[] args) throws IOException {
        Map<String, Member> members = new HashMap<>();
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = lines.readLine()) != null;) {
            String[] words = line.split(" ");
            String id = words[1] + " " + words[2];
            switch (words[0]) {
                case "consume", "share" -> {
                    members.put(id, words[0].equals("share") ? new ShareMember(words) : new ConsumerMember(words));
                    members.get(id).start();
                }
                case "stall" -> members.get(id).stalled = true;
                case "resume" -> members.get(id).stalled = false;
                case "leave" -> members.get(id).leaving = true;
                default -> throw new IllegalArgumentException(line);
            }
        }
        System.exit(0); // whatever members are left
    }
}
