import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.errors.InvalidRequestException;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.controller.AclControlManager;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;

/**
 * Answers each line of its input with a line, by Kafka's StandardAuthorizer and by the checks of
 * Kafka's controller. test/interop/decisions/authorizer_cases.go writes the lines: a verb and its fields,
 * with tabs between them.
 */
public final class Decisions {
    private final Method validateBinding = controllers("validateNewAcl", AclBinding.class, boolean.class);
    private final Method validateFilter = controllers("validateFilter", AclBindingFilter.class);
    /** The number that each binding of the authorizer was added with. */
    private final Map<AclBinding, Integer> numbers = new HashMap<>();
    private StandardAuthorizer authorizer;

    private record Asker(KafkaPrincipal principal, InetAddress clientAddress, String listenerName,
            SecurityProtocol securityProtocol, int requestType, int requestVersion, String clientId,
            int correlationId) implements AuthorizableRequestContext {}

    private Decisions() throws NoSuchMethodException {}

    public static void main(String[] args) throws Exception {
        var decisions = new Decisions();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var output = new StringBuilder();
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            output.append(decisions.answer(line.split("\t", -1))).append('\n');
        }
        System.out.print(output);
    }

    private Object answer(String[] f) throws Exception {
        return switch (f[0]) {
            case "begin" -> begin(f[1], f[2]);
            case "add" -> add(f);
            case "remove" -> remove(binding(f));
            case "list" -> list(f);
            case "may" -> authorizer.authorize(asker(f), List.of(new Action(operation(f[4]),
                    new ResourcePattern(type(f[5]), f[6], PatternType.LITERAL), 1, false, false))).get(0);
            case "any" -> authorizer.authorizeByResourceType(asker(f), operation(f[4]), type(f[5]));
            case "names" -> List.of(type(f[1]), pattern(f[1]), operation(f[1]), permission(f[1]));
            default -> throw new IllegalArgumentException("no such verb: " + f[0]);
        };
    }

    private int begin(String superUsers, String allowIfNoAcl) {
        numbers.clear();
        authorizer = new StandardAuthorizer();
        authorizer.configure(Map.of("super.users", superUsers, "allow.everyone.if.no.acl.found", allowIfNoAcl));
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
        authorizer.completeInitialLoad();
        return authorizer.aclCount();
    }

    private Object add(String[] f) throws Exception {
        AclBinding binding;
        try {
            binding = binding(f);
        } catch (IllegalArgumentException onlyForFilters) {
            return "invalid";
        }
        if (!passes(validateBinding, binding, true)) {
            return "invalid";
        }
        int number = Integer.parseInt(f[8]);
        if (numbers.putIfAbsent(binding, number) == null) {
            authorizer.addAcl(new Uuid(1, number), StandardAcl.fromAclBinding(binding));
        }
        return authorizer.aclCount();
    }

    private int remove(AclBinding binding) {
        Integer number = numbers.remove(binding);
        if (number != null) {
            authorizer.removeAcl(new Uuid(1, number));
        }
        return authorizer.aclCount();
    }

    private Object list(String[] f) throws Exception {
        var filter = new AclBindingFilter(new ResourcePatternFilter(type(f[1]), nullable(f[2]), pattern(f[3])),
                new AccessControlEntryFilter(nullable(f[4]), nullable(f[5]), operation(f[6]), permission(f[7])));
        if (!passes(validateFilter, filter)) {
            return "invalid";
        }
        var found = new TreeSet<Integer>();
        authorizer.acls(filter).forEach(binding -> found.add(numbers.get(binding)));
        return found;
    }

    /** The controller's checks are visible in its package alone. */
    private static Method controllers(String name, Class<?>... parameters) throws NoSuchMethodException {
        Method method = AclControlManager.class.getDeclaredMethod(name, parameters);
        method.setAccessible(true);
        return method;
    }

    private static boolean passes(Method check, Object... arguments) throws Exception {
        try {
            check.invoke(null, arguments);
            return true;
        } catch (InvocationTargetException e) {
            if (e.getCause() instanceof InvalidRequestException) {
                return false;
            }
            throw e;
        }
    }

    private static Asker asker(String[] f) throws Exception {
        return new Asker(new KafkaPrincipal(f[1], f[2]), InetAddress.getByName(f[3]), "",
                SecurityProtocol.SASL_PLAINTEXT, 0, 0, "", 0);
    }

    private static AclBinding binding(String[] f) {
        return new AclBinding(new ResourcePattern(type(f[1]), f[2], pattern(f[3])),
                new AccessControlEntry(f[4], f[5], operation(f[6]), permission(f[7])));
    }

    private static String nullable(String text) {
        return text.equals("null") ? null : text;
    }

    private static ResourceType type(String code) {
        return ResourceType.fromCode(Byte.parseByte(code));
    }

    private static PatternType pattern(String code) {
        return PatternType.fromCode(Byte.parseByte(code));
    }

    private static AclOperation operation(String code) {
        return AclOperation.fromCode(Byte.parseByte(code));
    }

    private static AclPermissionType permission(String code) {
        return AclPermissionType.fromCode(Byte.parseByte(code));
    }
}
