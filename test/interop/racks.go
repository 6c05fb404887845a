package interop

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

func installRacks(ctx context.Context, t *tools) error {
	return errors.Join(installJavaClient(ctx, t), installKcat(ctx, t))
}

func rackOf(id int) string { return fmt.Sprintf("rack-%d", id) }

// runRacks has consumers fetch from the replica in their rack (KIP-392), with Kafka's RackAwareReplicaSelector
// setting.
func runRacks(s *suiteRun) {
	flags := func(id int) []string {
		return []string{"-o", "broker.rack=" + rackOf(id), "-o",
			"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"}
	}
	s.onOwnNodes(flags, func(own *ownCluster) {
		own.Program("Racks", own.tools.kafka.Program("Racks", own.arguments()...))
		own.check("a Kafka client at the cluster port is turned away", func(c *check) { refusesKafkaClient(c, own.Node(1)) })
		own.check("a follower serves nothing above the high watermark", func(c *check) { belowHighWatermark(c, own) })
	})
}

// belowHighWatermark reads from a follower that has uncommitted records. With min.insync.replicas=3 and one node down,
// the high watermark stays put while acks=1 records reach two logs.
func belowHighWatermark(c *check, own *ownCluster) {
	topic := own.topic("watermark")
	p := own.createReplicated(c, topic, "min.insync.replicas=3")
	followers := otherNodes(p.Leader)
	reader, gone := followers[0], followers[1]
	committed, all := text(numbers(1, 100)), text(numbers(1, 150))
	c.kcatProduce(topic, committed)
	read := func() string {
		return c.kcatConsume(topic, "-X", "client.rack="+rackOf(reader))
	}
	c.eventually(func() error { return sameText("records before", read(), committed) })

	c.NoError(own.Node(gone).Kill())
	p = own.awaitShrunkISR(c, topic, p.Leader, reader)
	c.kcat(text(numbers(101, 150)), "-P", "-t", topic, "-X", "topic.request.required.acks=1")
	c.eventually(func() error { return sameBytes(own, c, topic, p.Leader, reader) })
	c.Equal("records that are committed", read(), committed)
	c.Matches(c.kcat("", "-Q", "-t", topic+":0:-1"), `\[0\] offset 100$`)

	c.NoError(own.Start(c.Ctx, gone))
	own.awaitFullISR(c, topic)
	c.eventually(func() error { return sameText("records when all are in sync", read(), all) })
}

// sameBytes returns an error unless two nodes have the same, nonzero size for a topic.
func sameBytes(o *ownCluster, c *check, topic string, a, b int) error {
	atA, errA := o.view.Bytes(c.Ctx, a, topic)
	atB, errB := o.view.Bytes(c.Ctx, b, topic)
	if err := errors.Join(errA, errB); err != nil {
		return err
	}
	if atA != atB || atA == 0 {
		return fmt.Errorf("%s: node %d has %d bytes, node %d %d", topic, a, atA, b, atB)
	}
	return nil
}

func sameText(what, got, want string) error {
	return errorUnless(got == want, "%s: %d lines, want %d", what, strings.Count(got, "\n"), strings.Count(want, "\n"))
}
