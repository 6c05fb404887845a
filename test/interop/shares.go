package interop

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Settings of share groups. A busy machine has to acknowledge within shortLock.
const (
	fromEarliest = "share.auto.offset.reset=earliest"
	shortLock    = "share.record.lock.duration.ms=4000"
)

func shareClients() []string { return []string{javaClient, rdkafkaClient} }

// runShares has Java and librdkafka use topics as queues (KIP-932). Each group reads the topic
// of its name, and the rules of journal hold in every check.
func runShares(s *suiteRun) {
	s.onTarget(func(own *ownCluster) {
		withGroupClients(own, shareClients(), (*groupCluster).shareChecks)
	}, append(fastRebalances("share"), "group.share.min.record.lock.duration.ms=1000", "share.coordinator.state.topic.num.partitions=3")...)
}

func (r *groupCluster) shareChecks() {
	each := func(group, name string, do func(t *testGroup, client string)) {
		for _, client := range shareClients() {
			r.spawn(group+"-"+client, name, func(t *testGroup) { do(t, client) })
		}
	}
	each("verdicts", "accept, release and reject, up to the delivery limit", (*testGroup).acknowledges)
	each("implicit", "a group begins at the end, and the next poll accepts", (*testGroup).acceptsImplicitly)
	each("committed", "read_committed skips what is aborted, and stops at what is open", (*testGroup).sharesCommitted)
	r.wait() // The clients are warm before locks get short.
	r.spawn("renewing", "Java keeps a record beyond its lock", (*testGroup).renews)
	each("killed", "kill -9 of a member that holds a record", (*testGroup).losesHolder)
	each("expired", "a lock expires, and the late acknowledgement is refused", (*testGroup).outlastsLock)
	each("dead", "what is rejected or delivered too often goes to the dead-letter topic", (*testGroup).writesDeadLetters)
	r.spawn("mixed", "more members than partitions, then more partitions", (*testGroup).sharesPartitions)
	r.spawn("console", "kafka-console-share-consumer", (*testGroup).usesShareConsole)
	r.wait()
	r.spawn("tools", "kafka-share-groups and kafka-groups", (*testGroup).usesShareTools)
	r.wait()
	if len(r.Nodes) > 1 {
		r.spawn("orphaned", "kill -9 of each node in turn: nothing is lost, nothing acknowledged comes again", (*testGroup).losesLeaders)
		r.wait()
		r.spawn("verdicts-java", "its history has outlived its coordinator",
			func(t *testGroup) { t.awaitHistory("joined java", "left java") })
		r.wait()
	}
	r.check("dump-log --offsets-decoder and --share-group-state-decoder", r.dumpsShareGroups)
}

// joinShare starts a share consumer.
func (t *testGroup) joinShare(name string, settings ...string) {
	t.startMember("share", name, append([]string{"topics=" + t.id, "share.acknowledgement.mode=explicit"}, settings...)...)
}

// enqueue writes records to the first partition.
func (t *testGroup) enqueue(verdicts ...string) {
	t.c.NoError(t.writes(t.client, t.id, 0, verdicts...))
}

// awaitNoLag waits until the group has no lag in the given number of partitions. The start offset cannot be used, because
// Kafka's trails the last acknowledgement.
func (t *testGroup) awaitNoLag(partitions int) {
	t.await(func() error {
		all, err := t.admin.DescribeShareGroupOffsets(t.Ctx, t.id)
		if err != nil {
			return err
		}
		drained := 0
		for _, p := range all[t.id].Offsets[t.id] {
			if p.Err == nil && p.Lag == 0 {
				drained++
			}
		}
		return errorUnless(drained == partitions, "want %d partitions without lag: %+v", partitions, all[t.id])
	})
}

// delivered checks that the first partition has had these deliveries and no others, each as
// offset#count.
func (t *testGroup) delivered(want string) {
	t.readJournal()
	var got []string
	for _, entry := range t.journal.lines {
		if _, delivery, ok := strings.Cut(entry, " delivered "+t.id+"-0 "); ok {
			got = append(got, strings.Replace(delivery, " ", "#", 1))
		}
	}
	t.c.SameLines(text(got), strings.Fields(want)...)
}

func (t *testGroup) acknowledges(client string) {
	t.configure(1, fromEarliest, "share.delivery.count.limit=3")
	t.enqueue("accept", "release,accept", "reject", "release", "release,reject", "accept")
	t.joinShare(client)
	t.awaitNoLag(1)
	t.leave(client)
	t.delivered("0#1 1#1 1#2 2#1 3#1 3#2 3#3 4#1 4#2 5#1")
	t.expectJournal(0, `\S+ refused`)
	t.awaitHistory("joined "+client, "left "+client)
}

func (t *testGroup) acceptsImplicitly(client string) {
	t.createTopics(t.c, 1, t.id)
	t.enqueue("accept", "accept")
	t.joinShare(client, "share.acknowledgement.mode=implicit")
	// Nothing tells when the leader has chosen the start, so records are sent until one arrives.
	t.await(func() error {
		t.enqueue("accept")
		return errorUnless(t.journal.count(client+" delivered") > 0, "no record was delivered")
	})
	t.awaitNoLag(1)
	t.expectJournal(0, client+` delivered \S+ ([01] |\d+ 2)`)
}

func (t *testGroup) sharesCommitted(client string) {
	t.configure(1, fromEarliest, "share.isolation.level=read_committed")
	producer := t.newClient(t.c, kgo.TransactionalID(t.id))
	defer producer.Close()
	begin := func() { // Two records and a marker take three offsets.
		t.c.NoError(producer.BeginTransaction())
		t.c.NoError(t.writes(producer, t.id, 0, "accept", "accept"))
	}
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		begin()
		t.c.NoError(producer.EndTransaction(t.Ctx, end))
	}
	begin()
	t.enqueue("accept")
	t.joinShare(client)
	t.awaitJournal(4, client+" accept")
	t.delivered("0#1 1#1 6#1 7#1")
	t.c.NoError(producer.EndTransaction(t.Ctx, kgo.TryAbort))
	t.awaitJournal(5, client+" accept")
	t.delivered("0#1 1#1 6#1 7#1 11#1")
}

// holds starts a member that acquires the only record and does not acknowledge it.
func (t *testGroup) holds(name string, settings ...string) {
	t.enqueue("accept")
	t.joinShare(name, append(settings, "stalled=true")...)
	t.awaitJournal(1, name+" delivered")
}

func (t *testGroup) renews() {
	t.configure(1, fromEarliest, shortLock)
	t.holds(javaClient, "renew=true", "fetch.max.wait.ms=50")
	t.joinShare(rdkafkaClient)
	t.awaitJournal(50, "java renew") // These take longer than the lock.
	t.command("resume", javaClient)
	t.awaitJournal(1, "java accept")
	t.awaitNoLag(1)
	t.expectJournal(0, `(librdkafka|java refused|java delivered \S+ 0 2)`)
}

func (t *testGroup) outlastsLock(client string) {
	t.configure(1, fromEarliest, shortLock)
	t.holds(client)
	// The next member holds it too, because Kafka ignores an acknowledgement below the start offset.
	t.joinShare("java-heir", "stalled=true", "renew=true")
	t.awaitJournal(1, `java-heir delivered \S+ 0 [2-5]`)
	t.leave(client)
	t.expectJournal(1, client+` refused \S+ 0 (InvalidRecordStateException|INVALID_RECORD_STATE)`)
	t.command("resume", "java-heir")
	t.awaitNoLag(1)
}

func (t *testGroup) losesHolder(client string) {
	t.configure(1, fromEarliest, "share.session.timeout.ms=6000")
	defer t.startProcess(client).kill()
	t.holds(client)
	t.joinShare(client + "-heir")
	t.killMember(client)
	t.awaitNoLag(1)
	t.delivered("0#1 0#2")
	t.awaitHistory("session_timed_out " + client)
}

func (t *testGroup) writesDeadLetters(client string) {
	t.expectOutput("topics --create --topic dlq.@ --partitions 1 --config errors.deadletterqueue.group.enable=true")
	t.configure(1, fromEarliest, "share.delivery.count.limit=2", "errors.deadletterqueue.topic.name=dlq.@",
		"errors.deadletterqueue.copy.record.enable=true")
	t.enqueue("accept", "reject", "release,accept", "release")
	t.joinShare(client)
	t.awaitNoLag(1)
	letters := t.c.readCommitted("dlq."+t.id, "%s %h,")
	t.c.Equal("dead letters", strings.Count(letters, "\n"), 2)
	for value, own := range map[string]string{"reject": "offset=1 delivery.count=1", "release": "offset=3 delivery.count=2"} {
		for header := range strings.FieldsSeq(own + " partition=0 topic=" + t.id + " group=" + t.id) {
			t.c.Matches(letters, "^"+value+` .*__dlq\.errors\.`+header+",")
		}
	}
}

// feeds writes records that are to be accepted to partitions in turn.
func (t *testGroup) feeds(partitions int) *feed {
	return startFeed(func(first, _ int) error {
		return t.writes(t.client, t.id, first/feedSize%partitions, slices.Repeat([]string{"accept"}, feedSize)...)
	})
}

// acceptsMore waits until each pattern has another match among the accepted records.
func (t *testGroup) acceptsMore(patterns ...string) {
	t.readJournal()
	for _, pattern := range patterns {
		t.awaitJournal(t.journal.count(pattern)+1, pattern)
	}
}

func (t *testGroup) sharesPartitions() {
	t.configure(1, fromEarliest)
	load := t.feeds(1)
	defer load.stop()
	t.joinShare("java-1")
	t.joinShare("java-2", "share.acquire.mode=record_limit", "max.poll.records=7")
	t.joinShare(rdkafkaClient)
	t.acceptsMore("java-1 accept", "java-2 accept", "librdkafka accept")
	total, err := load.end()
	t.c.NoError(err)
	t.awaitNoLag(1)
	t.expectJournal(total, `\S+ delivered`)
	t.addPartitions(2)
	producer := t.newClient(t.c) // The other one may not know the partition.
	defer producer.Close()
	t.c.NoError(t.writes(producer, t.id, 1, "accept"))
	t.awaitJournal(1, `\S+ accept `+t.id+"-1 0")
	t.awaitHistory("partitions_added")
}

// losesLeaders kills every node once, and so the leaders of the topic, of the group and of its state.
func (t *testGroup) losesLeaders() {
	const partitions = 3
	t.configure(partitions, fromEarliest, shortLock, "share.delivery.count.limit=10")
	load := t.feeds(partitions)
	defer load.stop()
	t.journal.sealsLate = true
	progress := []string{"java accept", "librdkafka accept"}
	for p := range partitions {
		progress = append(progress, fmt.Sprintf(`\S+ accept %s-%d`, t.id, p))
	}
	t.joinShare(javaClient)
	t.joinShare(rdkafkaClient)
	t.acceptsMore(progress...)
	for _, node := range t.Nodes {
		t.journal.seal()
		t.c.NoError(node.Kill())
		t.acceptsMore(progress...)
		t.restartNode(node.ID, t.id, "__share_group_state")
	}
	total, err := load.end()
	t.c.NoError(err)
	t.awaitNoLag(partitions)
	t.readJournal()
	t.c.Equal("records that were delivered", len(t.journal.finished), total)
}
