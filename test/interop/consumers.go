package interop

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// byUniform is the protocol and assignor of a group whose members request no assignor.
const byUniform = "consumer uniform"

func consumerClients() []string { return []string{javaClient, rdkafkaClient, franzClient} }

// clientsButOnKafka returns all clients, except for one if the suite runs against Kafka.
func (r *groupCluster) clientsButOnKafka(out string) []string {
	return slices.DeleteFunc(consumerClients(), func(client string) bool { return client == out && r.options.kafka > 0 })
}

// runConsumers has Java, librdkafka and franz-go consume with the protocol of KIP-848. The rules
// of journal hold in every check.
func runConsumers(s *suiteRun) {
	s.onTarget(func(own *ownCluster) {
		withGroupClients(own, consumerClients(), func(r *groupCluster) {
			r.whileFed(r.consumerChecks)
			r.check("dump-log --offsets-decoder", r.dumpsConsumerGroups)
		})
	}, fastRebalances("consumer")...)
}

func (r *groupCluster) consumerChecks() {
	const migrates = "classic to consumer and back, member by member"
	r.spawn("eager", migrates, func(t *testGroup) { t.migrates("range", consumerClients()...) })
	// Kafka converts no group of librdkafka's cooperative-sticky, whose assignments have user data.
	for _, client := range r.clientsButOnKafka(rdkafkaClient) {
		r.spawn("cooperative-"+client, migrates, func(t *testGroup) { t.migrates("cooperative-sticky", client, client) })
	}
	r.spawn("killed", "kill -9 of a member of each client", (*testGroup).losesMembers)
	r.spawn("regex", "topics that match come and go", (*testGroup).followsRegex)
	r.spawn("copying", "offsets in transactions, exactly once while members come and go", (*testGroup).copies)
	r.spawn("slow", "Java's poll interval passes", func(t *testGroup) { t.outlastsPollInterval(byUniform, t.join) })
	r.spawn("slow-classic", "Java's poll interval passes", func(t *testGroup) {
		t.outlastsPollInterval("classic range", func(name string, settings ...string) { t.joinClassic(name, "range", settings...) })
	})
	const rebalances = "members come and go, and each record is read once"
	for _, assignor := range []string{"uniform", "range"} {
		r.spawn(assignor, rebalances, func(t *testGroup) { t.rebalances(assignor, consumerClients()...) })
		for _, client := range consumerClients() {
			r.spawn(assignor+"-"+client, rebalances, func(t *testGroup) { t.rebalances(assignor, client+"-1", client+"-2") })
		}
	}
	r.spawn("static", "members come back to their partitions, and nobody else notices", (*testGroup).keepsStaticMembers)
	r.spawn("growing", "partitions are added", (*testGroup).grows)
	r.spawn("refused", "an unknown assignor, a broken regular expression", (*testGroup).refusesConsumers)
	r.spawn("configured", "kafka-configs", (*testGroup).usesConfigsTool)
	r.wait()
	r.spawn("tools", "kafka-consumer-groups and kafka-groups", (*testGroup).usesConsumerTools)
	r.wait()
	if len(r.Nodes) > 1 {
		r.spawn("orphaned", "kill -9 of the coordinator moves no partition", (*testGroup).losesCoordinator)
	}
}

// allJoin starts a member of each client.
func (t *testGroup) allJoin(settings ...string) {
	for _, client := range consumerClients() {
		t.join(client, settings...)
	}
}

func (t *testGroup) rebalances(assignor string, names ...string) {
	var changes []string
	moved := 0
	for i, name := range names {
		t.join(name, "group.remote.assignor="+assignor)
		t.awaitConsuming("consumer " + assignor)
		changes = append(changes, "joined "+name)
		moved += fedPartitions / (i + 1)
	}
	if assignor == "uniform" { // Only what a newcomer gets has moved.
		t.expectJournal(moved, `\S+ assigned`)
	}
	t.leave(names[0])
	t.awaitConsuming("consumer " + assignor)
	t.c.Equal("records read twice", t.journal.repeated, 0)
	t.awaitHistory(append(changes, "left "+names[0])...)
}

// migrates restarts each member with the other protocol, and then again.
func (t *testGroup) migrates(strategy string, clients ...string) {
	name := func(i int, age string) string { return fmt.Sprint(clients[i], "-", age, i) }
	for i := range clients {
		t.joinClassic(name(i, "old"), strategy)
	}
	t.awaitConsuming("classic " + strategy)
	for i := range clients {
		t.leave(name(i, "old"))
		t.join(name(i, "new"))
		t.awaitConsuming(byUniform)
	}
	for i := range clients {
		t.leave(name(i, "new"))
		t.joinClassic(name(i, "back"), strategy)
		if i < len(clients)-1 {
			t.awaitConsuming(byUniform)
		}
	}
	t.awaitConsuming("classic " + strategy)
	t.expectJournal(0, `\S+ lost`)
	t.awaitHistory("left "+name(0, "old"), "converted", "left "+name(0, "new"), "converted")
}

func (t *testGroup) losesMembers() {
	t.configure(1, "consumer.session.timeout.ms=6000")
	for _, client := range consumerClients() {
		defer t.startProcess(client).kill()
	}
	t.allJoin()
	t.join("franz-heir")
	t.awaitConsuming(byUniform)
	for _, client := range consumerClients() {
		t.killMember(client)
	}
	t.awaitConsuming(byUniform)
	for _, client := range consumerClients() {
		t.awaitHistory("session_timed_out " + client)
	}
}

func (t *testGroup) losesCoordinator() {
	t.allJoin()
	t.awaitConsuming(byUniform)
	events, node := len(t.journal.lines), t.coordinator()
	t.c.NoError(t.Node(node).Kill())
	t.awaitConsuming(byUniform)
	t.c.Equal("what members have noticed", t.journal.lines[events:], []string{})
	t.join("java-late")
	t.awaitConsuming(byUniform)
	t.awaitHistory("new_leader", "joined java-late") // The first joins may be too young to have been stored.
	t.restartNode(node)
	t.leave(javaClient)
	t.awaitConsuming(byUniform)
}

func (t *testGroup) outlastsPollInterval(kind string, join func(name string, settings ...string)) {
	join(franzClient)
	t.awaitConsuming(kind)
	join(javaClient, "max.poll.interval.ms=5000")
	t.awaitConsuming(kind)
	t.journal.gone[javaClient] = true
	t.command("stall", javaClient)
	delete(t.present, javaClient)
	t.awaitConsuming(kind)
	t.present[javaClient] = t.hosts[javaClient]
	t.command("resume", javaClient)
	t.awaitConsuming(kind)
	cause := "poll_interval_passed"
	if kind == byUniform { // This protocol has no field for the reason.
		cause = "left"
	}
	t.awaitHistory("joined java", cause+" java", "joined java")
}

func (t *testGroup) keepsStaticMembers() {
	// franz-go leaves without its instance id, which Kafka does not take for a leave.
	clients := t.clientsButOnKafka(franzClient)
	for _, client := range clients {
		t.join(client, "group.instance.id="+client)
	}
	t.awaitConsuming(byUniform)
	want, assignments := maps.Clone(t.journal.owners), t.journal.count(`\S+ assigned`)
	for _, client := range clients {
		t.leave(client)
		t.join(client+"-again", "group.instance.id="+client)
		t.awaitConsuming(byUniform)
		t.isRefused(client+"-twin", `(?i)unreleased.?instance|still used by another member`, "group.instance.id="+client)
	}
	for partition := range want {
		want[partition] += "-again"
	}
	t.c.Equal("owners", t.journal.owners, want)
	t.expectJournal(assignments+fedPartitions, `\S+ assigned`)
	t.awaitHistory("returned java-again", "returned librdkafka-again", "returned franz-again")
}

// isRefused starts a consumer, which must fail with an error that matches why.
func (t *testGroup) isRefused(name, why string, settings ...string) {
	t.join(name, settings...)
	t.fails(name, why)
}

// fails checks that a member that has just started fails with an error that matches why.
func (t *testGroup) fails(name, why string) {
	t.journal.gone[name] = true
	t.awaitJournal(1, name+" failed")
	t.expectJournal(1, name+" failed .*("+why+")")
	delete(t.present, name)
}

func (t *testGroup) refusesConsumers() {
	t.isRefused("java-1", `UnsupportedAssignorException.*nobodys.*uniform`, "group.remote.assignor=nobodys")
	t.isRefused("java-2", `InvalidRegularExpression`, "topics=^(open")
	t.isRefused(rdkafkaClient, `assignor`, "group.remote.assignor=nobodys")
}

// fill writes ten records to each of a topic's partitions.
func (t *testGroup) fill(topic string, partitions int) {
	client := t.newClient(t.c) // An older one may not know all partitions.
	defer client.Close()
	for p := range partitions {
		t.c.NoError(t.writes(client, topic, p, numbers(1, 10)...))
	}
}

func (t *testGroup) followsRegex() {
	t.createTopics(t.c, 3, "regex-1", "regex-other")
	t.allJoin(`topics=^regex-\d+$`)
	t.awaitStable(byUniform, 3)
	t.createTopics(t.c, 3, "regex-2")
	t.fill("regex-2", 3)
	t.awaitStable(byUniform, 6)
	t.awaitCommitted("regex-2")
	t.leave(javaClient) // It may hold on to a deleted topic, on Kafka too.
	t.awaitStable(byUniform, 6)
	t.expectOutput("topics --delete --topic regex-1")
	t.awaitStable(byUniform, 3)
	t.expectJournal(0, `\S+ assigned regex-other`)
	t.awaitHistory("topics_changed", "topics_changed")
}

func (t *testGroup) grows() {
	t.createTopics(t.c, 3, t.id)
	t.allJoin("topics=" + t.id)
	t.awaitStable(byUniform, 3)
	revoked := t.journal.count(`\S+ revoked`)
	t.addPartitions(6)
	t.fill(t.id, 6)
	t.awaitStable(byUniform, 6)
	t.awaitCommitted(t.id)
	t.expectJournal(revoked, `\S+ revoked`)
	t.awaitHistory("partitions_added")
}

func (t *testGroup) copies() {
	t.createTopics(t.c, fedPartitions, t.id)
	for _, client := range consumerClients() {
		t.join(client, "copy="+t.id)
		t.awaitConsuming(byUniform)
	}
	t.leave(javaClient)
	t.awaitConsuming(byUniform)
	t.leave(t.names()...)
	t.await(func() error { // The last markers may be under way.
		copied := map[string]int{}
		for record := range strings.FieldsSeq(t.c.readCommitted(t.id, "%p:%s")) {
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
		return errorUnless(maps.Equal(copied, want), "copied %v, and committed %v", copied, want)
	})
}
