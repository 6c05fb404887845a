package groups

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// Settings of share groups. A busy machine has to acknowledge within shortLock.
const (
	FromEarliest = "share.auto.offset.reset=earliest"
	shortLock    = "share.record.lock.duration.ms=4000"
)

func shareClients() []string { return []string{JavaClient, RdkafkaClient} }

// RunShares has Java and librdkafka use topics as queues (KIP-932). Each group reads the topic
// of its name, and the rules of journal hold in every check.
func RunShares(s *harness.Suite) {
	s.OnTarget(func(own *harness.OwnCluster) {
		WithClients(own, shareClients(), (*Fixture).shareChecks)
	}, append(fastRebalances("share"), "group.share.min.record.lock.duration.ms=1000", "share.coordinator.state.topic.num.partitions=3")...)
}

func (r *Fixture) shareChecks() {
	each := func(group, name string, do func(t *Group, client string)) {
		for _, client := range shareClients() {
			r.spawn(group+"-"+client, name, func(t *Group) { do(t, client) })
		}
	}
	each("verdicts", "accept, release and reject, up to the delivery limit", (*Group).CheckAcknowledgements)
	each("implicit", "a group begins at the end, and the next poll accepts", (*Group).acceptsImplicitly)
	each("committed", "read_committed skips what is aborted, and stops at what is open", (*Group).sharesCommitted)
	r.wait() // The clients are warm before locks get short.
	r.spawn("renewing", "Java keeps a record beyond its lock", (*Group).renews)
	each("killed", "kill -9 of a member that holds a record", (*Group).losesHolder)
	each("expired", "a lock expires, and the late acknowledgement is refused", (*Group).outlastsLock)
	each("dead", "what is rejected or delivered too often goes to the dead-letter topic", (*Group).writesDeadLetters)
	r.spawn("mixed", "more members than partitions, then more partitions", (*Group).sharesPartitions)
	r.spawn("console", "kafka-console-share-consumer", (*Group).usesShareConsole)
	r.wait()
	r.spawn("tools", "kafka-share-groups and kafka-groups", (*Group).usesShareTools)
	r.wait()
	if len(r.Nodes) > 1 {
		r.spawn("orphaned", "kill -9 of each node in turn: nothing is lost, nothing acknowledged comes again", (*Group).losesLeaders)
		r.wait()
		r.spawn("verdicts-java", "its history has outlived its coordinator",
			func(t *Group) { t.AwaitHistory("joined java", "left java") })
		r.wait()
	}
	r.Check("dump-log --offsets-decoder and --share-group-state-decoder", r.dumpsShareGroups)
}

// JoinShare starts a share consumer.
func (t *Group) JoinShare(name string, settings ...string) {
	t.startMember("share", name, append([]string{"topics=" + t.id, "share.acknowledgement.mode=explicit"}, settings...)...)
}

// enqueue writes records to the first partition.
func (t *Group) enqueue(verdicts ...string) {
	t.Current.NoError(t.writes(t.Client, t.id, 0, verdicts...))
}

// awaitNoLag waits until the group has no lag in the given number of partitions. The start offset cannot be used, because
// Kafka's trails the last acknowledgement.
func (t *Group) awaitNoLag(partitions int) {
	t.await(func() error {
		all, err := t.Admin.DescribeShareGroupOffsets(t.Ctx, t.id)
		if err != nil {
			return err
		}
		drained := 0
		for _, p := range all[t.id].Offsets[t.id] {
			if p.Err == nil && p.Lag == 0 {
				drained++
			}
		}
		return harness.ErrorUnless(drained == partitions, "want %d partitions without lag: %+v", partitions, all[t.id])
	})
}

// delivered checks that the first partition has had these deliveries and no others, each as
// offset#count.
func (t *Group) delivered(want string) {
	t.readJournal()
	var got []string
	for _, entry := range t.journal.lines {
		if _, delivery, ok := strings.Cut(entry, " delivered "+t.id+"-0 "); ok {
			got = append(got, strings.Replace(delivery, " ", "#", 1))
		}
	}
	t.Current.SameLines(checks.Text(got), strings.Fields(want)...)
}

// CheckAcknowledgements checks which records a share consumer gets again after it accepts, releases or rejects them.
func (t *Group) CheckAcknowledgements(client string) {
	t.configure(1, FromEarliest, "share.delivery.count.limit=3")
	t.enqueue("accept", "release,accept", "reject", "release", "release,reject", "accept")
	t.JoinShare(client)
	t.awaitNoLag(1)
	t.Leave(client)
	t.delivered("0#1 1#1 1#2 2#1 3#1 3#2 3#3 4#1 4#2 5#1")
	t.expectJournal(0, `\S+ refused`)
	t.AwaitHistory("joined "+client, "left "+client)
}

func (t *Group) acceptsImplicitly(client string) {
	t.CreateTopics(t.Current, 1, t.id)
	t.enqueue("accept", "accept")
	t.JoinShare(client, "share.acknowledgement.mode=implicit")
	// Nothing tells when the leader has chosen the start, so records are sent until one arrives.
	t.await(func() error {
		t.enqueue("accept")
		return harness.ErrorUnless(t.journal.count(client+" delivered") > 0, "no record was delivered")
	})
	t.awaitNoLag(1)
	t.expectJournal(0, client+` delivered \S+ ([01] |\d+ 2)`)
}

func (t *Group) sharesCommitted(client string) {
	t.configure(1, FromEarliest, "share.isolation.level=read_committed")
	producer := t.NewClient(t.Current, kgo.TransactionalID(t.id))
	defer producer.Close()
	begin := func() { // Two records and a marker take three offsets.
		t.Current.NoError(producer.BeginTransaction())
		t.Current.NoError(t.writes(producer, t.id, 0, "accept", "accept"))
	}
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		begin()
		t.Current.NoError(producer.EndTransaction(t.Ctx, end))
	}
	begin()
	t.enqueue("accept")
	t.JoinShare(client)
	t.awaitJournal(4, client+" accept")
	t.delivered("0#1 1#1 6#1 7#1")
	t.Current.NoError(producer.EndTransaction(t.Ctx, kgo.TryAbort))
	t.awaitJournal(5, client+" accept")
	t.delivered("0#1 1#1 6#1 7#1 11#1")
}

// holds starts a member that acquires the only record and does not acknowledge it.
func (t *Group) holds(name string, settings ...string) {
	t.enqueue("accept")
	t.JoinShare(name, append(settings, "stalled=true")...)
	t.awaitJournal(1, name+" delivered")
}

func (t *Group) renews() {
	t.configure(1, FromEarliest, shortLock)
	t.holds(JavaClient, "meanwhile=renew", "fetch.max.wait.ms=50")
	t.JoinShare(RdkafkaClient)
	t.awaitJournal(50, "java renew") // These take longer than the lock.
	t.command("resume", JavaClient)
	t.awaitJournal(1, "java accept")
	t.awaitNoLag(1)
	t.expectJournal(0, `(librdkafka|java refused|java delivered \S+ 0 2)`)
}

func (t *Group) outlastsLock(client string) {
	t.configure(1, FromEarliest, shortLock)
	t.holds(client)
	// The next member holds it too, because Kafka ignores an acknowledgement below the start offset.
	t.JoinShare("java-heir", "stalled=true", "meanwhile=renew")
	t.awaitJournal(1, `java-heir delivered \S+ 0 [2-5]`)
	t.Leave(client)
	t.expectJournal(1, client+` refused \S+ 0 (InvalidRecordStateException|INVALID_RECORD_STATE)`)
	t.command("resume", "java-heir")
	t.awaitNoLag(1)
}

func (t *Group) losesHolder(client string) {
	t.configure(1, FromEarliest, "share.session.timeout.ms=6000")
	defer t.startProcess(client).Kill()
	t.holds(client)
	t.JoinShare(client + "-heir")
	t.killMember(client)
	t.awaitNoLag(1)
	t.delivered("0#1 0#2")
	t.AwaitHistory("session_timed_out " + client)
}

func (t *Group) writesDeadLetters(client string) {
	t.ExpectOutput("topics --create --topic dlq.@ --partitions 1 --config errors.deadletterqueue.group.enable=true")
	t.configure(1, FromEarliest, "share.delivery.count.limit=2", "errors.deadletterqueue.topic.name=dlq.@",
		"errors.deadletterqueue.copy.record.enable=true")
	t.enqueue("accept", "reject", "release,accept", "release")
	t.JoinShare(client)
	t.awaitNoLag(1)
	letters := t.Current.ReadCommitted("dlq."+t.id, "%s %h,")
	t.Current.Equal("dead letters", strings.Count(letters, "\n"), 2)
	for value, own := range map[string]string{"reject": "offset=1 delivery.count=1", "release": "offset=3 delivery.count=2"} {
		for header := range strings.FieldsSeq(own + " partition=0 topic=" + t.id + " group=" + t.id) {
			t.Current.Matches(letters, "^"+value+` .*__dlq\.errors\.`+header+",")
		}
	}
}

// feeds writes records that are to be accepted to partitions in turn.
func (t *Group) feeds(partitions int) *workload.Feed {
	return workload.StartFeed(func(first, _ int) error {
		return t.writes(t.Client, t.id, first/workload.FeedSize%partitions, slices.Repeat([]string{"accept"}, workload.FeedSize)...)
	})
}

// acceptsMore waits until each pattern has another match among the accepted records.
func (t *Group) acceptsMore(patterns ...string) {
	t.readJournal()
	for _, pattern := range patterns {
		t.awaitJournal(t.journal.count(pattern)+1, pattern)
	}
}

func (t *Group) sharesPartitions() {
	t.configure(1, FromEarliest)
	load := t.feeds(1)
	defer load.Stop()
	t.JoinShare("java-1")
	t.JoinShare("java-2", "share.acquire.mode=record_limit", "max.poll.records=7")
	t.JoinShare(RdkafkaClient)
	t.acceptsMore("java-1 accept", "java-2 accept", "librdkafka accept")
	total, err := load.Finish()
	t.Current.NoError(err)
	t.awaitNoLag(1)
	t.expectJournal(total, `\S+ delivered`)
	t.addPartitions(2)
	producer := t.NewClient(t.Current) // The other one may not know the partition.
	defer producer.Close()
	t.Current.NoError(t.writes(producer, t.id, 1, "accept"))
	t.awaitJournal(1, `\S+ accept `+t.id+"-1 0")
	t.AwaitHistory("partitions_added")
}

// losesLeaders kills every node once, and so the leaders of the topic, of the group and of its state.
func (t *Group) losesLeaders() {
	const partitions = 3
	t.configure(partitions, FromEarliest, shortLock, "share.delivery.count.limit=10")
	load := t.feeds(partitions)
	defer load.Stop()
	t.journal.sealsLate = true
	progress := []string{"java accept", "librdkafka accept"}
	for p := range partitions {
		progress = append(progress, fmt.Sprintf(`\S+ accept %s-%d`, t.id, p))
	}
	t.JoinShare(JavaClient)
	t.JoinShare(RdkafkaClient)
	t.acceptsMore(progress...)
	for _, node := range t.Nodes {
		t.journal.seal()
		t.Current.NoError(node.Kill())
		t.acceptsMore(progress...)
		t.restartNode(node.ID, t.id, "__share_group_state")
	}
	total, err := load.Finish()
	t.Current.NoError(err)
	t.awaitNoLag(partitions)
	t.readJournal()
	t.Current.Equal("records that were delivered", len(t.journal.finished), total)
}
