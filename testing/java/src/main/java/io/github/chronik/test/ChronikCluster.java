package io.github.chronik.test;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A Kafka-compatible cluster for tests, as an extension of JUnit 5.10 or newer.
 *
 * <pre>
 * &#64;RegisterExtension
 * static final ChronikCluster cluster = new ChronikCluster().nodes(3);
 * </pre>
 *
 * In a static field it serves the tests of a class, and in an instance field each test gets its own. It starts with
 * them, or at an earlier use, and ends with the JVM at the latest. A failed test shows the nodes' warnings.
 * Threads may share it. An operation waits for at most a minute, and throws IllegalStateException if it fails.
 */
public final class ChronikCluster implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
    private final List<String> flags = new ArrayList<>(List.of("--nodes=1")); // A later flag wins.
    private boolean shared;
    private Server server;
    private int leases;

    /** Describes a cluster of one node, with its data in memory. */
    public ChronikCluster() {}

    /** Sets the number of nodes, from 1 to 9. */
    public ChronikCluster nodes(int count) {
        return with("--nodes=" + count);
    }

    /** Gives all nodes a broker setting, such as {@code num.partitions}. */
    public ChronikCluster setting(String name, Object value) {
        return with("-o", name + "=" + value);
    }

    /** Keeps the data in a temporary directory instead of in memory. */
    public ChronikCluster onDisk() {
        return with("--on-disk");
    }

    /** Keeps the cluster until all tests have run, for a base class whose subclasses share a context of Spring. */
    public synchronized ChronikCluster shared() {
        shared = true;
        return this;
    }

    /** Returns the value for {@code bootstrap.servers}. */
    public String bootstrap() {
        return server().addresses.get("bootstrap").get(0);
    }

    /** Returns each node's host:port, in the order of their ids, which start at 1. */
    public List<String> brokers() {
        return List.copyOf(server().addresses.get("brokers"));
    }

    /** Returns the URL of the schema registry. */
    public String registry() {
        return server().addresses.get("registry").get(0);
    }

    /** Creates a topic with a replica on each node, but at most three. */
    public void createTopic(String topic, int partitions) {
        ask("create-topic", ",\"topic\":" + Json.quote(topic) + ",\"partitions\":" + partitions);
    }

    /** Returns the id of a partition's leader, and waits while no running node leads it. */
    public int leader(String topic, int partition) {
        var answer = ask("leader", ",\"topic\":" + Json.quote(topic) + ",\"partition\":" + partition);
        return Integer.parseInt(answer.get("leader").get(0));
    }

    /** Ends nodes at once, as kill -9 does. */
    public void kill(int... nodes) {
        ask("kill", nodes);
    }

    /** Starts nodes on the data and ports that they had. Restart together those that a majority needs. */
    public void restart(int... nodes) {
        ask("restart", nodes);
    }

    /** Cuts the network between these nodes and all others. Clients still reach both sides. */
    public void partition(int... nodes) {
        ask("partition", nodes);
    }

    /** Ends a partition of the network. */
    public void heal() {
        ask("heal", "");
    }

    /** Returns the warnings and errors that the nodes have logged since the last call. */
    public List<String> warnings() {
        return ask("warnings", "").get("warnings");
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        lease(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        lease(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        context.getExecutionException().ifPresent(this::addWarnings);
    }

    @Override
    public void afterAll(ExtensionContext context) {
        afterEach(context);
    }

    private synchronized ChronikCluster with(String... more) {
        if (server != null) {
            throw new IllegalStateException("the cluster has started: set it up where you create it");
        }
        flags.addAll(List.of(more));
        return this;
    }

    private synchronized Server server() {
        if (server == null) {
            server = new Server(flags);
        }
        return server;
    }

    private void ask(String operation, int[] nodes) {
        ask(operation, ",\"nodes\":" + Arrays.toString(nodes));
    }

    private Map<String, List<String>> ask(String operation, String members) {
        return server().ask("{\"op\":\"" + operation + "\"" + members + "}");
    }

    /** Keeps the cluster until JUnit closes the context, which is after other extensions have closed their clients. */
    private synchronized void lease(ExtensionContext context) {
        server();
        var store = (shared ? context.getRoot() : context).getStore(ExtensionContext.Namespace.create(this));
        if (store.get(this) == null) {
            leases++;
            store.put(this, new Lease());
        }
    }

    private synchronized void addWarnings(Throwable failure) {
        try {
            List<String> lines = server == null ? List.of() : warnings();
            if (!lines.isEmpty()) {
                var note = new Exception("chronik's warnings:\n" + String.join("\n", lines));
                note.setStackTrace(new StackTraceElement[0]);
                failure.addSuppressed(note);
            }
        } catch (IllegalStateException e) {
            failure.addSuppressed(e);
        }
    }

    /** A class's or a test's use of the cluster. JUnit closes a CloseableResource until 5.12, and then an AutoCloseable. */
    private final class Lease implements ExtensionContext.Store.CloseableResource, AutoCloseable {
        @Override
        public void close() {
            synchronized (ChronikCluster.this) {
                if (--leases == 0) {
                    server.close();
                    server = null;
                }
            }
        }
    }
}
