package interop

import "github.com/twmb/franz-go/pkg/kadm"

// withOldGroup runs the rest of an upgrade while a classic group reads, which has begun on the
// release before.
func (u *upgrade) withOldGroup(rest func()) {
	u.withRig(consumerClients(), func(r *groupRig) {
		r.whileFed(func() {
			r.check("a classic group reads from old nodes", func(c *check) {
				u.group = r.team(c, "veteran")
				u.group.joinsClassic(javaClient, "range")
				u.group.joinsClassic(rdkafkaClient, "range")
				u.group.works("classic range")
			})
			rest()
			if u.group != nil {
				u.group.disband()
			}
		})
	})
}

// refusesGroups: nodes of the release before could not read the records.
func (u *upgrade) refusesGroups(c *check) {
	t := u.group
	t.c = c
	// librdkafka says nothing where the API is not listed: it waits.
	t.isRefused("java-early", `UnsupportedVersionException: .*until the cluster is upgraded`)
	t.shares("java-sharing", "group.id=queue")
	t.fails("java-sharing", `UnsupportedVersionException`)
	t.tool("configs --alter --group @ --add-config " + fromEarliest).fails(`metadata\.version.` + levelNow)
	t.works("classic range")
	t.prints("consumer-groups --describe --group @ --state", `^@ .* range Stable 2$`)
}

// servesGroups: neither a node nor an old member has to restart for it.
func (u *upgrade) servesGroups(c *check) {
	u.group.admin = kadm.NewClient(u.group.newClient(c)) // The old one's connections know the APIs of before.
	defer u.group.admin.Close()
	queue := u.group.team(c, "queue")
	defer queue.disband()
	queue.acknowledges(javaClient)
	t := u.group
	t.c = c
	t.joins("java-new")
	t.works(byUniform)
	t.leaves(javaClient, rdkafkaClient)
	t.joins(franzClient)
	t.works(byUniform)
	t.remembers("converted", "joined franz")
}
