package com.example;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.chronik.test.ChronikCluster;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;

@SpringBootTest
@DirtiesContext // Closes the application's clients before the cluster stops.
class ShopTest {
    @RegisterExtension
    static final ChronikCluster cluster = new ChronikCluster().nodes(3);

    @DynamicPropertySource
    static void kafka(DynamicPropertyRegistry properties) {
        cluster.createTopic("orders", 1);
        properties.add("spring.kafka.bootstrap-servers", cluster::bootstrap);
    }

    @Test
    void ordersSurviveTheLeader(@Autowired KafkaTemplate<String, String> kafka, @Autowired Shop shop) throws Exception {
        kafka.send("orders", "new").get();

        cluster.kill(cluster.leader("orders", 0));
        kafka.send("orders", "paid").get();

        assertEquals("new", shop.orders.poll(60, SECONDS));
        assertEquals("paid", shop.orders.poll(60, SECONDS));
    }
}
