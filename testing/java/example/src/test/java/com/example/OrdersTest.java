package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.chronik.test.ChronikCluster;
import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OrdersTest {
    @RegisterExtension
    final ChronikCluster cluster = new ChronikCluster().nodes(3);

    @Test
    void ordersSurviveTheLeader() throws Exception {
        cluster.createTopic("orders", 1);
        Map<String, Object> settings = Map.of("bootstrap.servers", cluster.bootstrap());
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "new")).get();

            cluster.kill(cluster.leader("orders", 0));
            var paid = producer.send(new ProducerRecord<>("orders", "paid")).get();

            assertEquals(1, paid.offset());
        }
    }
}
