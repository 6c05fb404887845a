import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.coordinator.group.api.streams.assignor.TopologyDescriber;
import org.apache.kafka.coordinator.group.streams.assignor.AssignmentConfigsImpl;
import org.apache.kafka.coordinator.group.streams.assignor.GroupSpecImpl;
import org.apache.kafka.coordinator.group.streams.assignor.MemberMetadataAndStateImpl;
import org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor;

/**
 * Gives groups to Kafka's StickyTaskAssignor. A line of input has, between semicolons: the number of standbys; the
 * subtopologies, such as "4:true 2:false"; each member as PROCESS/ACTIVE/STANDBY, with tasks such as "0_3 1_0".
 * The answer has ACTIVE/STANDBY for each member.
 */
public final class Tasks {
    private Tasks() {
    }

    private record Topology(String[] parts) implements TopologyDescriber {
        public List<String> subtopologies() {
            return IntStream.range(0, parts.length).mapToObj(Integer::toString).toList();
        }

        public int maxNumInputPartitions(String id) {
            return Integer.parseInt(parts[Integer.parseInt(id)].split(":")[0]);
        }

        public boolean isStateful(String id) {
            return parts[Integer.parseInt(id)].endsWith("true");
        }
    }

    public static void main(String[] args) {
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines()
            .forEach(line -> System.out.println(assign(line.split(";"))));
    }

    private static String assign(String[] fields) {
        Map<String, MemberMetadataAndStateImpl> members = new HashMap<>();
        for (int i = 2; i < fields.length; i++) {
            String[] member = fields[i].split("/", -1);
            members.put("m" + i, new MemberMetadataAndStateImpl(Optional.empty(), Optional.empty(), member[0], Map.of(),
                parse(member[1]), parse(member[2]), Map.of(), Map.of(), Map.of()));
        }
        var group = new GroupSpecImpl(members, new AssignmentConfigsImpl(Integer.parseInt(fields[0]), List.of()));
        var result = new StickyTaskAssignor().assign(group, new Topology(fields[1].split(" "))).members();
        return IntStream.range(2, fields.length).mapToObj(i -> result.get("m" + i))
            .map(m -> format(m.activeTasks()) + "/" + format(m.standbyTasks())).collect(Collectors.joining(";"));
    }

    private static Map<String, Set<Integer>> parse(String text) {
        Map<String, Set<Integer>> tasks = new HashMap<>();
        String[] words = text.split("[ _]");
        for (int i = 0; i + 1 < words.length; i += 2) {
            tasks.computeIfAbsent(words[i], id -> new HashSet<>()).add(Integer.valueOf(words[i + 1]));
        }
        return tasks;
    }

    private static String format(Map<String, Set<Integer>> tasks) {
        return tasks.keySet().stream().flatMap(id -> tasks.get(id).stream().map(p -> id + "_" + p)).collect(Collectors.joining(" "));
    }
}
