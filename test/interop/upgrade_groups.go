package interop

import "github.com/twmb/franz-go/pkg/kadm"

// withOldGroup runs the rest of an upgrade while a classic group that started on the old release keeps consuming.
func (u *upgrade) withOldGroup(rest func()) {
	withGroupClients(u.ownCluster, consumerClients(), func(r *groupCluster) {
		r.whileFed(func() {
			r.check("a classic group reads from old nodes", func(c *check) {
				u.group = r.newGroup(c, "veteran")
				u.group.joinClassic(javaClient, "range")
				u.group.joinClassic(rdkafkaClient, "range")
				u.group.awaitConsuming("classic range")
			})
			if u.from.hasTransactions() {
				u.withOldConsumerGroup(r, rest)
			} else {
				rest()
			}
			if u.group != nil {
				u.group.close()
			}
		})
	})
}

// withOldConsumerGroup does the same with a group of KIP-848.
func (u *upgrade) withOldConsumerGroup(r *groupCluster, rest func()) {
	var t *testGroup
	r.check("a consumer group reads from old nodes", func(c *check) {
		t = r.newGroup(c, "modern")
		t.join(franzClient)
		t.awaitConsuming(byUniform)
	})
	rest()
	if t != nil {
		defer t.close()
		r.check("the consumer group has gone on", func(c *check) {
			t.c, t.admin = c, kadm.NewClient(r.client)
			t.awaitConsuming(byUniform)
		})
	}
}

// refusesGroups checks that the new group types are refused while old nodes could not read their records.
func (u *upgrade) refusesGroups(c *check) {
	t := u.group
	t.c = c
	// librdkafka says nothing where the API is not listed: it waits.
	t.isRefused("java-early", `UnsupportedVersionException: .*until the cluster is upgraded`)
	t.joinShare("java-sharing", "group.id=queue")
	t.fails("java-sharing", `UnsupportedVersionException`)
	t.tool("configs --alter --group @ --add-config " + fromEarliest).fails(`metadata\.version.` + levelTransactions)
	t.awaitConsuming("classic range")
	t.expectOutput("consumer-groups --describe --group @ --state", `^@ .* range Stable 2$`)
}

// servesGroups checks that the new group types work without a restart of nodes or members.
func (u *upgrade) servesGroups(c *check) {
	u.group.admin = kadm.NewClient(u.group.newClient(c)) // The old one's connections know the APIs of before.
	defer u.group.admin.Close()
	queue := u.group.newGroup(c, "queue")
	defer queue.close()
	queue.acknowledges(javaClient)
	t := u.group
	t.c = c
	t.join("java-new")
	t.awaitConsuming(byUniform)
	t.leave(javaClient, rdkafkaClient)
	t.join(franzClient)
	t.awaitConsuming(byUniform)
	t.awaitHistory("converted", "joined franz")
}
