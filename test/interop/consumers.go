package interop

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// byUniform is the kind of a group whose members name no assignor.
const byUniform = "consumer uniform"

func consumerClients() []string { return []string{javaClient, rdkafkaClient, franzClient} }

// clientsButOnKafka are all clients. Against Kafka, one is left out for a reason that the caller gives.
func (r *groupRig) clientsButOnKafka(out string) []string {
	return slices.DeleteFunc(consumerClients(), func(client string) bool { return client == out && r.broker.options.kafka > 0 })
}

// runConsumers has Java, librdkafka and franz-go consume with the protocol of KIP-848. The rules
// of journal hold in every check.
func runConsumers(s *suiteRun) {
	s.onTarget(func(own *ownCluster) {
		own.withRig(consumerClients(), func(r *groupRig) {
			r.whileFed(r.consumerChecks)
			r.check("dump-log --offsets-decoder", r.dumpsConsumerGroups)
		})
	}, briskGroups("consumer")...)
}

func (r *groupRig) consumerChecks() {
	const migrates = "classic to consumer and back, member by member"
	r.spawn("eager", migrates, func(t *team) { t.migrates("range", consumerClients()...) })
	// Kafka converts no group of librdkafka's cooperative-sticky, whose assignments have user data.
	for _, client := range r.clientsButOnKafka(rdkafkaClient) {
		r.spawn("cooperative-"+client, migrates, func(t *team) { t.migrates("cooperative-sticky", client, client) })
	}
	r.spawn("killed", "kill -9 of a member of each client", (*team).losesMembers)
	r.spawn("regex", "topics that match come and go", (*team).followsRegex)
	r.spawn("copying", "offsets in transactions, exactly once while members come and go", (*team).copies)
	r.spawn("slow", "Java's poll interval passes", func(t *team) { t.outlastsPollInterval(byUniform, t.joins) })
	r.spawn("slow-classic", "Java's poll interval passes", func(t *team) {
		t.outlastsPollInterval("classic range", func(name string, settings ...string) { t.joinsClassic(name, "range", settings...) })
	})
	const rebalances = "members come and go, and each record is read once"
	for _, assignor := range []string{"uniform", "range"} {
		r.spawn(assignor, rebalances, func(t *team) { t.rebalances(assignor, consumerClients()...) })
		for _, client := range consumerClients() {
			r.spawn(assignor+"-"+client, rebalances, func(t *team) { t.rebalances(assignor, client+"-1", client+"-2") })
		}
	}
	r.spawn("static", "members come back to their partitions, and nobody else notices", (*team).keepsStaticMembers)
	r.spawn("growing", "partitions are added", (*team).grows)
	r.spawn("refused", "an unknown assignor, a broken regular expression", (*team).refusesConsumers)
	r.spawn("configured", "kafka-configs", (*team).usesConfigsTool)
	r.wait()
	r.spawn("tools", "kafka-consumer-groups and kafka-groups", (*team).usesConsumerTools)
	r.wait()
	if len(r.Nodes) > 1 {
		r.spawn("orphaned", "kill -9 of the coordinator moves no partition", (*team).losesCoordinator)
	}
}

// allJoin starts a member of each client.
func (t *team) allJoin(settings ...string) {
	for _, client := range consumerClients() {
		t.joins(client, settings...)
	}
}

func (t *team) rebalances(assignor string, names ...string) {
	var changes []string
	moved := 0
	for i, name := range names {
		t.joins(name, "group.remote.assignor="+assignor)
		t.works("consumer " + assignor)
		changes = append(changes, "joined "+name)
		moved += fedPartitions / (i + 1)
	}
	if assignor == "uniform" { // Only what a newcomer gets has moved.
		t.noted(moved, `\S+ assigned`)
	}
	t.leaves(names[0])
	t.works("consumer " + assignor)
	t.c.Equal("records read twice", t.journal.repeated, 0)
	t.remembers(append(changes, "left "+names[0])...)
}

// migrates restarts each member with the other protocol, and then again.
func (t *team) migrates(strategy string, clients ...string) {
	name := func(i int, age string) string { return fmt.Sprint(clients[i], "-", age, i) }
	for i := range clients {
		t.joinsClassic(name(i, "old"), strategy)
	}
	t.works("classic " + strategy)
	for i := range clients {
		t.leaves(name(i, "old"))
		t.joins(name(i, "new"))
		t.works(byUniform)
	}
	for i := range clients {
		t.leaves(name(i, "new"))
		t.joinsClassic(name(i, "back"), strategy)
		if i < len(clients)-1 {
			t.works(byUniform)
		}
	}
	t.works("classic " + strategy)
	t.noted(0, `\S+ lost`)
	t.remembers("left "+name(0, "old"), "converted", "left "+name(0, "new"), "converted")
}

func (t *team) losesMembers() {
	t.prepares(1, "consumer.session.timeout.ms=6000")
	for _, client := range consumerClients() {
		defer t.apart(client).kill()
	}
	t.allJoin()
	t.joins("franz-heir")
	t.works(byUniform)
	for _, client := range consumerClients() {
		t.kills(client)
	}
	t.works(byUniform)
	for _, client := range consumerClients() {
		t.remembers("session_timed_out " + client)
	}
}

func (t *team) losesCoordinator() {
	t.allJoin()
	t.works(byUniform)
	events, node := len(t.journal.lines), t.coordinator()
	t.c.NoError(t.Node(node).Kill())
	t.works(byUniform)
	t.c.Equal("what members have noticed", t.journal.lines[events:], []string{})
	t.joins("java-late")
	t.works(byUniform)
	t.remembers("new_leader", "joined java-late") // The first joins may be too young to have been stored.
	t.revives(node)
	t.leaves(javaClient)
	t.works(byUniform)
}

func (t *team) outlastsPollInterval(kind string, join func(name string, settings ...string)) {
	join(franzClient)
	t.works(kind)
	join(javaClient, "max.poll.interval.ms=5000")
	t.works(kind)
	t.journal.gone[javaClient] = true
	t.orders("stall", javaClient)
	delete(t.present, javaClient)
	t.works(kind)
	t.present[javaClient] = t.hosts[javaClient]
	t.orders("resume", javaClient)
	t.works(kind)
	cause := "poll_interval_passed"
	if kind == byUniform { // This protocol has no field for the reason.
		cause = "left"
	}
	t.remembers("joined java", cause+" java", "joined java")
}

func (t *team) keepsStaticMembers() {
	// franz-go leaves without its instance id, which Kafka does not take for a leave.
	clients := t.clientsButOnKafka(franzClient)
	for _, client := range clients {
		t.joins(client, "group.instance.id="+client)
	}
	t.works(byUniform)
	want, assignments := maps.Clone(t.journal.owners), t.journal.count(`\S+ assigned`)
	for _, client := range clients {
		t.leaves(client)
		t.joins(client+"-again", "group.instance.id="+client)
		t.works(byUniform)
		t.isRefused(client+"-twin", `(?i)unreleased.?instance|still used by another member`, "group.instance.id="+client)
	}
	for partition := range want {
		want[partition] += "-again"
	}
	t.c.Equal("owners", t.journal.owners, want)
	t.noted(assignments+fedPartitions, `\S+ assigned`)
	t.remembers("returned java-again", "returned librdkafka-again", "returned franz-again")
}

// isRefused has a consumer try to join, and demands that it fails for a reason.
func (t *team) isRefused(name, why string, settings ...string) {
	t.joins(name, settings...)
	t.fails(name, why)
}

// fails demands that a member that has just started ends for a reason.
func (t *team) fails(name, why string) {
	t.journal.gone[name] = true
	t.notes(1, name+" failed")
	t.noted(1, name+" failed .*("+why+")")
	delete(t.present, name)
}

func (t *team) refusesConsumers() {
	t.isRefused("java-1", `UnsupportedAssignorException.*nobodys.*uniform`, "group.remote.assignor=nobodys")
	t.isRefused("java-2", `InvalidRegularExpression`, "topics=^(open")
	t.isRefused(rdkafkaClient, `assignor`, "group.remote.assignor=nobodys")
}

// fills writes ten records to each of a topic's partitions.
func (t *team) fills(topic string, partitions int) {
	client := t.newClient(t.c) // An older one may not know all partitions.
	defer client.Close()
	for p := range partitions {
		t.c.NoError(t.writes(client, topic, p, numbers(1, 10)...))
	}
}

func (t *team) followsRegex() {
	t.creates(t.c, 3, "regex-1", "regex-other")
	t.allJoin(`topics=^regex-\d+$`)
	t.settles(byUniform, 3)
	t.creates(t.c, 3, "regex-2")
	t.fills("regex-2", 3)
	t.settles(byUniform, 6)
	t.catchesUp("regex-2")
	t.leaves(javaClient) // It may hold on to a deleted topic, on Kafka too.
	t.settles(byUniform, 6)
	t.prints("topics --delete --topic regex-1")
	t.settles(byUniform, 3)
	t.noted(0, `\S+ assigned regex-other`)
	t.remembers("topics_changed", "topics_changed")
}

func (t *team) grows() {
	t.creates(t.c, 3, t.id)
	t.allJoin("topics=" + t.id)
	t.settles(byUniform, 3)
	revoked := t.journal.count(`\S+ revoked`)
	t.extends(6)
	t.fills(t.id, 6)
	t.settles(byUniform, 6)
	t.catchesUp(t.id)
	t.noted(revoked, `\S+ revoked`)
	t.remembers("partitions_added")
}

func (t *team) copies() {
	t.creates(t.c, fedPartitions, t.id)
	for _, client := range consumerClients() {
		t.joins(client, "copy="+t.id)
		t.works(byUniform)
	}
	t.leaves(javaClient)
	t.works(byUniform)
	t.leaves(t.names()...)
	t.awaits(func() error { // The last markers may be under way.
		copied := map[string]int{}
		for record := range strings.FieldsSeq(t.c.committed(t.id, "%p:%s")) {
			partition, offset, _ := strings.Cut(record, ":")
			t.c.Equal("the next copy in partition "+partition, offset, copied[partition])
			copied[partition]++
		}
		commits, err := t.admin.FetchOffsets(t.Ctx, t.id)
		t.c.NoError(err)
		want := map[string]int{}
		for p := range int32(fedPartitions) {
			want[fmt.Sprint(p)] = int(commits[fedTopic][p].At)
		}
		return demand(maps.Equal(copied, want), "copied %v, and committed %v", copied, want)
	})
}
