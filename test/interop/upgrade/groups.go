package upgrade

import (
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness"
)

// withOldGroup runs the rest of an upgrade while a classic group that started on the old release keeps consuming.
func (u *upgrade) withOldGroup(rest func()) {
	groups.WithClients(u.OwnCluster, groups.ConsumerClients(), func(r *groups.Fixture) {
		r.WhileProducing(func() {
			r.Check("a classic group reads from old nodes", func(c *harness.Check) {
				u.group = r.NewGroup(c, "veteran")
				u.group.JoinClassic(groups.JavaClient, "range")
				u.group.JoinClassic(groups.RdkafkaClient, "range")
				u.group.AwaitConsuming("classic range")
			})
			if u.from.hasTransactions() {
				u.withOldConsumerGroup(r, rest)
			} else {
				rest()
			}
			if u.group != nil {
				u.group.Close()
			}
		})
	})
}

// withOldConsumerGroup does the same with a group of KIP-848.
func (u *upgrade) withOldConsumerGroup(r *groups.Fixture, rest func()) {
	var t *groups.Group
	r.Check("a consumer group reads from old nodes", func(c *harness.Check) {
		t = r.NewGroup(c, "modern")
		t.Join(groups.FranzClient)
		t.AwaitConsuming(groups.ConsumerUniform)
	})
	rest()
	if t != nil {
		defer t.Close()
		r.Check("the consumer group has gone on", func(c *harness.Check) {
			t.Current, t.Admin = c, kadm.NewClient(r.Client)
			t.AwaitConsuming(groups.ConsumerUniform)
		})
	}
}

// refusesGroups checks that the new group types are refused while old nodes could not read their records.
func (u *upgrade) refusesGroups(c *harness.Check) {
	t := u.group
	t.Current = c
	// librdkafka says nothing where the API is not listed: it waits.
	t.ExpectRefused("java-early", `UnsupportedVersionException: .*until the cluster is upgraded`)
	t.JoinShare("java-sharing", "group.id=queue")
	t.ExpectFailure("java-sharing", `UnsupportedVersionException`)
	t.Tool("configs --alter --group @ --add-config " + groups.FromEarliest).Fails(`metadata\.version.` + levelTransactions)
	t.AwaitConsuming("classic range")
	t.ExpectOutput("consumer-groups --describe --group @ --state", `^@ .* range Stable 2$`)
}

// servesGroups checks that the new group types work without a restart of nodes or members.
func (u *upgrade) servesGroups(c *harness.Check) {
	u.group.Admin = kadm.NewClient(u.group.NewClient(c)) // The old one's connections know the APIs of before.
	defer u.group.Admin.Close()
	queue := u.group.NewGroup(c, "queue")
	defer queue.Close()
	queue.CheckAcknowledgements(groups.JavaClient)
	t := u.group
	t.Current = c
	t.Join("java-new")
	t.AwaitConsuming(groups.ConsumerUniform)
	t.Leave(groups.JavaClient, groups.RdkafkaClient)
	t.Join(groups.FranzClient)
	t.AwaitConsuming(groups.ConsumerUniform)
	t.AwaitHistory("converted", "joined franz")
}
