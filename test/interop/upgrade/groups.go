package upgrade

import (
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/test/interop/groups"
	"github.com/chronik/chronik/test/interop/harness"
)

// withGroups runs steps while a classic group and a group of KIP-848 consume, which have begun on the previous release.
func (u *upgrade) withGroups(steps func()) {
	groups.WithClients(u.OwnCluster, groups.ConsumerClients(), func(r *groups.Fixture) {
		r.WhileProducing(func() {
			u.groups = map[string]*groups.Group{}
			begun := r.Check("a classic group and a consumer group read from the previous release", func(c *harness.Check) {
				classic, modern := r.NewGroup(c, "classic"), r.NewGroup(c, "modern")
				u.groups["classic range"], u.groups[groups.ConsumerUniform] = classic, modern
				classic.JoinClassic(groups.JavaClient, "range")
				classic.JoinClassic(groups.RdkafkaClient, "range")
				modern.Join(groups.FranzClient)
				u.groupsConsume(c)
			})
			if begun {
				steps()
			}
			for _, g := range u.groups {
				g.Close()
			}
		})
	})
}

// groupsConsume waits until all members of the groups have their partitions, and get records.
func (u *upgrade) groupsConsume(c *harness.Check) {
	client := u.client(c)
	defer client.Close()
	for protocol, g := range u.groups {
		g.Current, g.Admin = c, kadm.NewClient(client)
		g.AwaitConsuming(protocol)
	}
}
