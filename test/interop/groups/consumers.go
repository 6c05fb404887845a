package groups

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// ConsumerUniform is the protocol and assignor of a group whose members request no assignor.
const ConsumerUniform = "consumer uniform"

// ConsumerClients returns the clients that support the consumer protocol of KIP-848.
func ConsumerClients() []string { return []string{JavaClient, RdkafkaClient, FranzClient} }

// clientsButOnKafka returns all clients, except for one if the suite runs against Kafka.
func (r *Fixture) clientsButOnKafka(out string) []string {
	return slices.DeleteFunc(ConsumerClients(), func(client string) bool { return client == out && r.Options.Kafka > 0 })
}

// RunConsumers has Java, librdkafka and franz-go consume with the protocol of KIP-848. The rules
// of journal hold in every check.
func RunConsumers(s *harness.Suite) {
	s.OnTarget(func(own *harness.OwnCluster) {
		WithClients(own, ConsumerClients(), func(r *Fixture) {
			r.WhileProducing(r.consumerChecks)
			r.Check("dump-log --offsets-decoder", r.dumpsConsumerGroups)
		})
	}, fastRebalances("consumer")...)
}

func (r *Fixture) consumerChecks() {
	const migrates = "classic to consumer and back, member by member"
	r.spawn("eager", migrates, func(t *Group) { t.migrates("range", ConsumerClients()...) })
	// Kafka converts no group of librdkafka's cooperative-sticky, whose assignments have user data.
	for _, client := range r.clientsButOnKafka(RdkafkaClient) {
		r.spawn("cooperative-"+client, migrates, func(t *Group) { t.migrates("cooperative-sticky", client, client) })
	}
	r.spawn("killed", "kill -9 of a member of each client", (*Group).losesMembers)
	r.spawn("regex", "topics that match come and go", (*Group).followsRegex)
	r.spawn("copying", "offsets in transactions, exactly once while members come and go", (*Group).copies)
	r.spawn("slow", "Java's poll interval passes", func(t *Group) { t.outlastsPollInterval(ConsumerUniform, t.Join) })
	r.spawn("slow-classic", "Java's poll interval passes", func(t *Group) {
		t.outlastsPollInterval("classic range", func(name string, settings ...string) { t.JoinClassic(name, "range", settings...) })
	})
	const rebalances = "members come and go, and each record is read once"
	for _, assignor := range []string{"uniform", "range"} {
		r.spawn(assignor, rebalances, func(t *Group) { t.rebalances(assignor, ConsumerClients()...) })
		for _, client := range ConsumerClients() {
			r.spawn(assignor+"-"+client, rebalances, func(t *Group) { t.rebalances(assignor, client+"-1", client+"-2") })
		}
	}
	r.spawn("static", "members come back to their partitions, and nobody else notices", (*Group).keepsStaticMembers)
	r.spawn("growing", "partitions are added", (*Group).grows)
	r.spawn("refused", "an unknown assignor, a broken regular expression", (*Group).refusesConsumers)
	r.spawn("configured", "kafka-configs", (*Group).usesConfigsTool)
	r.wait()
	r.spawn("tools", "kafka-consumer-groups and kafka-groups", (*Group).usesConsumerTools)
	r.wait()
	if len(r.Nodes) > 1 {
		r.spawn("orphaned", "kill -9 of the coordinator moves no partition", (*Group).losesCoordinator)
	}
}

// allJoin starts a member of each client.
func (t *Group) allJoin(settings ...string) {
	for _, client := range ConsumerClients() {
		t.Join(client, settings...)
	}
}

func (t *Group) rebalances(assignor string, names ...string) {
	var changes []string
	moved := 0
	for i, name := range names {
		t.Join(name, "group.remote.assignor="+assignor)
		t.AwaitConsuming("consumer " + assignor)
		changes = append(changes, "joined "+name)
		moved += fedPartitions / (i + 1)
	}
	if assignor == "uniform" { // Only what a newcomer gets has moved.
		t.expectJournal(moved, `\S+ assigned`)
	}
	t.Leave(names[0])
	t.AwaitConsuming("consumer " + assignor)
	t.Current.Equal("records read twice", t.journal.repeated, 0)
	t.AwaitHistory(append(changes, "left "+names[0])...)
}

// migrates restarts each member with the other protocol, and then again.
func (t *Group) migrates(strategy string, clients ...string) {
	name := func(i int, age string) string { return fmt.Sprint(clients[i], "-", age, i) }
	for i := range clients {
		t.JoinClassic(name(i, "old"), strategy)
	}
	t.AwaitConsuming("classic " + strategy)
	for i := range clients {
		t.Leave(name(i, "old"))
		t.Join(name(i, "new"))
		t.AwaitConsuming(ConsumerUniform)
	}
	for i := range clients {
		t.Leave(name(i, "new"))
		t.JoinClassic(name(i, "back"), strategy)
		if i < len(clients)-1 {
			t.AwaitConsuming(ConsumerUniform)
		}
	}
	t.AwaitConsuming("classic " + strategy)
	t.expectJournal(0, `\S+ lost`)
	t.AwaitHistory("left "+name(0, "old"), "converted", "left "+name(0, "new"), "converted")
}

func (t *Group) losesMembers() {
	t.configure(1, "consumer.session.timeout.ms=6000")
	for _, client := range ConsumerClients() {
		defer t.startProcess(client).Kill()
	}
	t.allJoin()
	t.Join("franz-heir")
	t.AwaitConsuming(ConsumerUniform)
	for _, client := range ConsumerClients() {
		t.killMember(client)
	}
	t.AwaitConsuming(ConsumerUniform)
	for _, client := range ConsumerClients() {
		t.AwaitHistory("session_timed_out " + client)
	}
}

func (t *Group) losesCoordinator() {
	t.allJoin()
	t.AwaitConsuming(ConsumerUniform)
	events, node := len(t.journal.lines), t.coordinator()
	t.Current.NoError(t.Node(node).Kill())
	t.AwaitConsuming(ConsumerUniform)
	t.Current.Equal("what members have noticed", t.journal.lines[events:], []string{})
	t.Join("java-late")
	t.AwaitConsuming(ConsumerUniform)
	t.AwaitHistory("new_leader", "joined java-late") // The first joins may be too young to have been stored.
	t.restartNode(node)
	t.Leave(JavaClient)
	t.AwaitConsuming(ConsumerUniform)
}

func (t *Group) outlastsPollInterval(kind string, join func(name string, settings ...string)) {
	join(FranzClient)
	t.AwaitConsuming(kind)
	join(JavaClient, "max.poll.interval.ms=5000")
	t.AwaitConsuming(kind)
	t.journal.gone[JavaClient] = true
	t.command("stall", JavaClient)
	delete(t.present, JavaClient)
	t.AwaitConsuming(kind)
	t.present[JavaClient] = t.hosts[JavaClient]
	t.command("resume", JavaClient)
	t.AwaitConsuming(kind)
	cause := "poll_interval_passed"
	if kind == ConsumerUniform { // This protocol has no field for the reason.
		cause = "left"
	}
	t.AwaitHistory("joined java", cause+" java", "joined java")
}

func (t *Group) keepsStaticMembers() {
	// franz-go leaves without its instance id, which Kafka does not take for a leave.
	clients := t.clientsButOnKafka(FranzClient)
	for _, client := range clients {
		t.Join(client, "group.instance.id="+client)
	}
	t.AwaitConsuming(ConsumerUniform)
	want, assignments := maps.Clone(t.journal.owners), t.journal.count(`\S+ assigned`)
	for _, client := range clients {
		t.Leave(client)
		t.Join(client+"-again", "group.instance.id="+client)
		t.AwaitConsuming(ConsumerUniform)
		t.ExpectRefused(client+"-twin", `(?i)unreleased.?instance|still used by another member`, "group.instance.id="+client)
	}
	for partition := range want {
		want[partition] += "-again"
	}
	t.Current.Equal("owners", t.journal.owners, want)
	t.expectJournal(assignments+fedPartitions, `\S+ assigned`)
	t.AwaitHistory("returned java-again", "returned librdkafka-again", "returned franz-again")
}

// ExpectRefused starts a consumer, which must fail with an error that matches why.
func (t *Group) ExpectRefused(name, why string, settings ...string) {
	t.Join(name, settings...)
	t.ExpectFailure(name, why)
}

// ExpectFailure checks that a member that has just started fails with an error that matches why.
func (t *Group) ExpectFailure(name, why string) {
	t.journal.gone[name] = true
	t.awaitJournal(1, name+" failed")
	t.expectJournal(1, name+" failed .*("+why+")")
	delete(t.present, name)
}

func (t *Group) refusesConsumers() {
	t.ExpectRefused("java-1", `UnsupportedAssignorException.*nobodys.*uniform`, "group.remote.assignor=nobodys")
	t.ExpectRefused("java-2", `InvalidRegularExpression`, "topics=^(open")
	t.ExpectRefused(RdkafkaClient, `assignor`, "group.remote.assignor=nobodys")
}

// fill writes ten records to each of a topic's partitions.
func (t *Group) fill(topic string, partitions int) {
	client := t.NewClient(t.Current) // An older one may not know all partitions.
	defer client.Close()
	for p := range partitions {
		t.Current.NoError(t.writes(client, topic, p, checks.Numbers(1, 10)...))
	}
}

func (t *Group) followsRegex() {
	t.CreateTopics(t.Current, 3, "regex-1", "regex-other")
	t.allJoin(`topics=^regex-\d+$`)
	t.awaitStable(ConsumerUniform, 3)
	t.CreateTopics(t.Current, 3, "regex-2")
	t.fill("regex-2", 3)
	t.awaitStable(ConsumerUniform, 6)
	t.awaitCommitted("regex-2")
	t.Leave(JavaClient) // It may hold on to a deleted topic, on Kafka too.
	t.awaitStable(ConsumerUniform, 6)
	t.ExpectOutput("topics --delete --topic regex-1")
	t.awaitStable(ConsumerUniform, 3)
	t.expectJournal(0, `\S+ assigned regex-other`)
	t.AwaitHistory("topics_changed", "topics_changed")
}

func (t *Group) grows() {
	t.CreateTopics(t.Current, 3, t.id)
	t.allJoin("topics=" + t.id)
	t.awaitStable(ConsumerUniform, 3)
	revoked := t.journal.count(`\S+ revoked`)
	t.addPartitions(6)
	t.fill(t.id, 6)
	t.awaitStable(ConsumerUniform, 6)
	t.awaitCommitted(t.id)
	t.expectJournal(revoked, `\S+ revoked`)
	t.AwaitHistory("partitions_added")
}

func (t *Group) copies() {
	t.CreateTopics(t.Current, fedPartitions, t.id)
	for _, client := range ConsumerClients() {
		t.Join(client, "copy="+t.id)
		t.AwaitConsuming(ConsumerUniform)
	}
	t.Leave(JavaClient)
	t.AwaitConsuming(ConsumerUniform)
	t.Leave(t.names()...)
	t.await(func() error { // The last markers may be under way.
		copied := map[string]int{}
		for record := range strings.FieldsSeq(t.Current.ReadCommitted(t.id, "%p:%s")) {
			partition, offset, _ := strings.Cut(record, ":")
			t.Current.Equal("the next copy in partition "+partition, offset, copied[partition])
			copied[partition]++
		}
		commits, err := t.Admin.FetchOffsets(t.Ctx, t.id)
		t.Current.NoError(err)
		want := map[string]int{}
		for p := range int32(fedPartitions) {
			want[fmt.Sprint(p)] = int(commits[fedTopic][p].At)
		}
		return harness.ErrorUnless(maps.Equal(copied, want), "copied %v, and committed %v", copied, want)
	})
}
