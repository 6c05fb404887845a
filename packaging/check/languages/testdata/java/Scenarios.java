package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assertions.fail;

import io.github.chronik.test.ChronikCluster;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

class PassingOperations {
    @RegisterExtension
    static final ChronikCluster cluster = new ChronikCluster().nodes(3).setting("auto.create.topics.enable", false).onDisk();

    static String bootstrap;

    @BeforeAll
    static void remember() {
        bootstrap = cluster.bootstrap();
    }

    @Test
    void operations() throws Exception {
        assertEquals(cluster.bootstrap(), String.join(",", cluster.brokers()));
        try (var subjects = URI.create(cluster.registry() + "/subjects").toURL().openStream()) {
            assertEquals('[', subjects.read());
        }
        cluster.createTopic("orders", 2);
        int first = cluster.leader("orders", 1);
        cluster.partition(first);
        while (cluster.leader("orders", 1) == first) {
            Thread.yield();
        }
        cluster.heal();
        cluster.kill(1, 2);
        cluster.restart(1, 2);
        assertFalse(cluster.warnings().isEmpty());
        var message = assertThrows(IllegalStateException.class, () -> cluster.createTopic("a\"\\\n$é", 1)).getMessage();
        assertTrue(message.contains("$é"), message);
        assertThrows(IllegalStateException.class, () -> cluster.nodes(1));
    }

    @Nested
    class Later {
        @Test
        void hasTheSameCluster() {
            assertEquals(bootstrap, cluster.bootstrap());
        }
    }
}

abstract class Shared {
    @RegisterExtension
    static final ChronikCluster cluster = new ChronikCluster().shared();

    static final Set<String> seen = ConcurrentHashMap.newKeySet();

    @Test
    void hasOneNodeForAllClasses() {
        seen.addAll(cluster.brokers());
        assertEquals(1, seen.size());
    }
}

class PassingFirst extends Shared {}

class PassingSecond extends Shared {}

class PassingTwenty {
    static final CountDownLatch started = new CountDownLatch(20);
    static final Set<String> brokers = ConcurrentHashMap.newKeySet();

    @RegisterExtension
    final ChronikCluster cluster = new ChronikCluster().nodes(3);

    @RepeatedTest(20)
    @Execution(ExecutionMode.CONCURRENT)
    void atOnce() throws Exception {
        cluster.createTopic("orders", 1);
        brokers.addAll(cluster.brokers());
        started.countDown();
        assertTrue(started.await(3, TimeUnit.MINUTES));
        assertEquals(60, brokers.size());
    }
}

class FailingStart {
    @RegisterExtension
    final ChronikCluster cluster = new ChronikCluster().setting("num.partitions", "many");

    @Test
    void starts() {}
}

class FailingTests {
    @RegisterExtension
    final ChronikCluster cluster = new ChronikCluster().nodes(3);

    @Test
    void passes() {
        cluster.kill(1);
    }

    @Test
    void fails() {
        cluster.kill(2);
        cluster.kill(3);
        fail("on purpose");
    }
}

class Waiting {
    @RegisterExtension
    static final ChronikCluster cluster = new ChronikCluster();

    @Test
    @Timeout(1)
    void timesOut() {
        cluster.heal();
        cluster.leader("typo", 0);
    }

    @AfterAll
    static void next() {
        cluster.createTopic("orders", 1);
        fail("the next test has node " + cluster.leader("orders", 0));
    }
}

class Hanging {
    @Test
    void hangs() throws Exception {
        Files.writeString(Path.of(System.getenv("PID_FILE") + ".early"), ProcessHandle.current().pid() + "\n");
        new ChronikCluster().nodes(3).onDisk().bootstrap();
        Files.writeString(Path.of(System.getenv("PID_FILE")), ProcessHandle.current().pid() + "\n");
        new CountDownLatch(1).await();
    }
}
