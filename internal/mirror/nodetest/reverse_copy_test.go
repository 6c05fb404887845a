package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// In these tests east stands in for Kafka.

func (s *reversal) copyBack(o reverse.Options) (reverse.Plan, *reverse.Result, error) {
	o.Copy = true
	return s.reverse(s.west, o)
}

// refusedCopy checks that a copy fails with exactly these exceptions, and that it has not begun.
func (s *reversal) refusedCopy(want string) {
	s.Helper()
	plan, _, err := s.copyBack(reverse.Options{})
	var got []string
	for _, e := range plan.LeftOut {
		got = append(got, e.Kind+":"+e.Name)
	}
	if err == nil || strings.Join(got, " ") != want || s.westTopic("orders").Phase != "promoted" {
		s.Fatalf("error %v, exceptions %v, want %s", err, plan.LeftOut, want)
	}
}

func (s *reversal) mustCopyBack(o reverse.Options) *reverse.Result {
	s.Helper()
	_, result, err := s.copyBack(o)
	require.NoError(s, err)
	return result
}

func (s *reversal) reopen(o reverse.Options) (*reverse.Reopened, error) {
	o.Mirror, o.Promoted = "m", client.Options{Servers: []string{s.west.Addr}, Timeout: time.Minute}
	return reverse.Reopen(s.ctx, o)
}

func (s *reversal) westStatus() *mirrorjob.MirrorStatus {
	status, err := brokertest.Mirrors(s.T, s.west.Addr).Status(s.ctx, "m")
	require.NoError(s, err)
	return status
}

func (s *reversal) westTopic(name string) mirrorjob.TopicStatus {
	topics := s.westStatus().Topics
	return topics[slices.IndexFunc(topics, func(t mirrorjob.TopicStatus) bool { return t.Name == name })]
}

func (s *reversal) wayBackWarning() (text string) {
	for _, w := range s.westStatus().Warnings {
		if w.Kind == "reversal" {
			text += w.Text
		}
	}
	return text
}

func (s *reversal) expectFences(want string) {
	s.Helper()
	if got := strings.Join(s.westStatus().FencedTopics(), " "); got != want {
		s.Fatalf("the fences are %q, want %q", got, want)
	}
}

func (s *reversal) promoteFenced(topics ...string) {
	s.Helper()
	for _, name := range topics {
		require.Until(s, name+" is mirrored", func() bool { return s.west.Image().Topics.ByName(name) != nil })
	}
	q := &mirrorjob.Promote{Topics: topics, Fence: true, IdleMs: 20}
	_, err := brokertest.Mirrors(s.T, s.west.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Promote: q})
	require.NoError(s, err)
}

func (s *reversal) commitAs(b *brokertest.Broker, group string, offset int64) {
	s.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	require.NoError(s, b.Client().Admin.CommitAllOffsets(s.ctx, group, offsets))
}

// expectAtKafka checks groups' offsets, given as group=offset. A group without one has 0.
func (s *reversal) expectAtKafka(want string) {
	s.Helper()
	var got []string
	for pair := range strings.FieldsSeq(want) {
		group, _, _ := strings.Cut(pair, "=")
		offsets, _ := s.east.Client().Admin.FetchOffsets(s.ctx, group)
		got = append(got, fmt.Sprint(group, "=", offsets["orders"][0].At))
	}
	if strings.Join(got, " ") != want {
		s.Fatalf("the groups are at %v, want %s", got, want)
	}
}

func (s *reversal) trimWest(below int64) {
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, below, -1)
	deleted, err := s.west.Client().Admin.DeleteRecords(s.ctx, offsets)
	require.NoError(s, errors.Join(err, deleted.Error()))
}

func TestACopyWaitsForAnOpenTransaction(t *testing.T) {
	s := promoted(t, true)
	s.west.Client().CreateTopic("new", 1, 1)
	producer := s.west.Client(kgo.TransactionalID("t"))
	require.NoError(t, producer.BeginTransaction())
	producer.Write("orders", "d")
	producer.Write("new", "n")
	s.west.Client().Write("orders", "e")
	s.commit(s.west, 4)

	ended := make(chan error, 1)
	go func() {
		_, _, err := s.copyBack(reverse.Options{})
		ended <- err
	}()
	require.Until(s, "the topic is closed", func() bool { return s.west.Image().Topics.ByName("orders").ReadOnly() || len(ended) > 0 })
	if len(site.Fences(s.west.Image().Mirrors.ByName("m"))) != 1 {
		t.Error("the fence was lifted before there was anything to copy")
	}
	require.NoError(t, producer.EndTransaction(s.ctx, kgo.TryCommit))
	require.NoError(t, <-ended)
	s.east.Client().Write("orders", "f")
	s.expect(s.east, "orders", "0a 1b 2c 3d 4e 6f")
	s.expect(s.east, "new", "0n")
	s.expectOffset(s.east, 4)

	// A repetition copies nothing, and after --reopen only what is new.
	if got := fmt.Sprint(s.mustCopyBack(reverse.Options{}).Topics); got != "[{new 1 true} {orders 2 true}]" {
		t.Errorf("result: %s", got)
	}
	if _, err := s.reopen(reverse.Options{}); err == nil || !strings.Contains(err.Error(), "has written 1 offsets") {
		t.Fatalf("reopening what Kafka has written to: %v", err)
	}
	_, err := s.reopen(reverse.Options{Accept: loss.Consent{"records:orders"}})
	require.NoError(t, err)
	s.west.Client().Write("orders", "g")
	s.commit(s.west, 7)
	s.refusedCopy("duplicate:orders skip:orders")
	s.mustCopyBack(reverse.Options{Accept: loss.Consent{"duplicate", "skip"}})
	s.expect(s.east, "orders", "0a 1b 2c 3d 4e 6f 7g")
	s.expect(s.east, "new", "0n")
	s.expectOffset(s.east, 8)
}

func TestKafkaGetsNoSettingOfOursAndLacksOnlyNewSchemas(t *testing.T) {
	s := beforePromotion(t)
	register := func(b *brokertest.Broker, subject, text string) {
		_, err := rest.Call[rest.Schema](s.ctx, schemaclient.Over(b.Client()), "POST", "/subjects/"+subject+"/versions", rest.Schema{Text: text})
		require.NoError(t, err)
	}
	register(s.east, "old", `"long"`)
	s.promote(s.west, false)
	s.west.Client().CreateTopic("new", 1, 1, "schema.validation.action=log")
	register(s.west, "new-value", `"int"`)
	s.mustCopyBack(reverse.Options{Topics: []string{"orders"}})
	if plan, _, err := s.copyBack(reverse.Options{}); err == nil || len(plan.LeftOut) != 1 || !strings.Contains(err.Error(), "new-value") {
		t.Fatalf("%v, %v", plan.LeftOut, err)
	}
	s.mustCopyBack(reverse.Options{Accept: loss.Consent{"schema"}})
	copied, err := s.east.Client().Admin.DescribeTopicConfigs(s.ctx, "new")
	require.NoError(t, err)
	if copied[0].Err != nil || strings.Contains(fmt.Sprint(copied), "schema.validation") || !s.westStatus().Spec.Paused {
		t.Errorf("%v, %+v", copied, s.westStatus().Spec)
	}
}

func TestOneTopicGoesBackAndMovesAgain(t *testing.T) {
	s := beforePromotion(t)
	s.east.Client().CreateTopic("stays", 1, 1)
	s.east.Client().CreateTopic("follows", 1, 1)
	s.runJob(s.west, mirrorjob.Request{Promote: &mirrorjob.Promote{Groups: []string{"g"}, IdleMs: 20}})
	s.commit(s.west, 2) // the group moves before its topic
	s.promoteFenced("orders", "stays")
	s.west.Client().Write("orders", "d")
	one := reverse.Options{Topics: []string{"orders"}}
	s.mustCopyBack(one)
	s.expectFences("stays")
	if got := s.westTopic("orders"); got.Owner != mirrorjob.OwnerSource || got.Phase != "closed" || s.wayBackWarning() != "" {
		t.Fatalf("%+v, %s", got, s.wayBackWarning())
	}
	s.east.Client().Write("follows", "x")
	s.expect(s.west, "follows", "0x")
	_, err := brokertest.Mirrors(t, s.west.Addr).Promote(s.ctx, "m", mirrorjob.Promote{IdleMs: 20})
	if err == nil || !strings.Contains(err.Error(), "gone back") {
		t.Fatalf("promoting everything, though a topic stays closed: %v", err)
	}
	s.promoteFenced("follows")

	// The other topics need not go the same way.
	if _, _, err := s.reverse(s.west, reverse.Options{}); err == nil || !strings.Contains(err.Error(), "separately") {
		t.Fatalf("a mix of both ways: %v", err)
	}
	r, err := reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Topics: []string{"stays"}, Promoted: client.Options{Servers: []string{s.west.Addr}}})
	require.NoError(t, err)
	r.Close()
	if r.Plan.Follow == nil {
		t.Fatalf("plan: %+v", r.Plan)
	}

	s.east.Client().Write("orders", "e")
	s.commit(s.east, 5)
	_, err = s.west.Client().Admin.DeleteTopic(s.ctx, "orders")
	require.NoError(t, err)
	s.expectOffset(s.west, 5)
	s.promoteFenced("orders")
	s.west.Client().Write("orders", "f")
	s.mustCopyBack(one)
	s.expect(s.east, "orders", "0a 1b 2c 3d 4e 5f")
	s.expectFences("follows stays")
}

func TestAReturnedTopicTellsProducersWhereItIs(t *testing.T) {
	s := promoted(t, true)
	s.mustCopyBack(reverse.Options{})
	producer := s.west.Client(kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	err := producer.ProduceSync(s.ctx, &kgo.Record{Topic: "orders"}).FirstErr()
	if !errors.Is(err, kerr.PolicyViolation) {
		t.Fatal(err)
	}
	image := s.west.Image()
	orders := image.Topics.ByName("orders")
	if err := partition.CheckWritable(image, orders.Name, orders.ID, orders.Mirror); !strings.Contains(fmt.Sprint(err), s.east.Addr) {
		t.Error(err)
	}
	_, err = s.reopen(reverse.Options{})
	require.NoError(t, err)
	producer.Write("orders", "d")
}

func TestACopyTouchesOnlyGroupsThatHaveMoved(t *testing.T) {
	s := beforePromotion(t)
	for _, group := range []string{"stayed", "rewound", "ahead", "behind"} {
		s.commitAs(s.east, group, 1)
	}
	s.promote(s.west, true)
	s.west.Client().Write("orders", "d")
	s.commitAs(s.east, "stayed", 3)
	s.commitAs(s.west, "rewound", 0)
	s.commitAs(s.west, "new", 4)
	s.commitAs(s.east, "ahead", 3)
	s.commitAs(s.west, "ahead", 2)
	s.commitAs(s.east, "behind", 2)
	s.commitAs(s.west, "behind", 4)
	s.commitAs(s.west, "busy", 4)
	member := s.east.Client(kgo.ConsumerGroup("busy"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	member.PollFetches(s.ctx)
	s.commitAs(s.west, "elsewhere", 2)
	for _, b := range []*brokertest.Broker{s.east, s.west} { // its members consume another topic
		name := "at-" + strings.NewReplacer(":", "-").Replace(b.Addr)
		b.Client().CreateTopic(name, 1, 1)
		b.Client().Write(name, "x")
		b.Client(kgo.ConsumerGroup("elsewhere"), kgo.ConsumeTopics(name), kgo.DisableAutoCommit()).PollFetches(s.ctx)
	}

	s.refusedCopy("group:ahead group:behind group:busy")
	plan, _, _ := s.copyBack(reverse.Options{})
	if got := fmt.Sprint(plan.LeftOut[0].Offsets, plan.LeftOut[1].Offsets, plan.LeftOut[2].Offsets); got != "1 <nil> unknown" {
		t.Errorf("the groups skip or repeat %s offsets", got)
	}
	s.mustCopyBack(reverse.Options{Topics: []string{"orders"}, Accept: loss.Consent{"group:ahead", "group:behind", "group:busy"}})
	s.expectAtKafka("stayed=3 rewound=0 new=4 ahead=3 behind=4 busy=0 elsewhere=2")
	_, err := s.reopen(reverse.Options{})
	require.NoError(t, err)
	s.expectAtKafka("stayed=3 rewound=1 new=0 ahead=3 behind=2 busy=0 elsewhere=0")
}

func TestBatchesPassTheSizeLimitThatTheFenceHasHidden(t *testing.T) {
	s := beforePromotion(t)
	s.east.Client().CreateTopic("small", 1, 1, "max.message.bytes=1000")
	s.promoteFenced("small")
	s.west.Client(kgo.ProducerBatchCompression(kgo.NoCompression())).Write("small", slices.Repeat([]string{strings.Repeat("x", 400)}, 4)...)
	if got := fmt.Sprint(s.mustCopyBack(reverse.Options{Topics: []string{"small"}}).Topics); got != "[{small 4 true}]" {
		t.Errorf("result: %s", got)
	}
}

func TestDeletedRecordsNeedADecision(t *testing.T) {
	s := promoted(t, true)
	s.west.Client().Write("orders", "d", "e")
	s.trimWest(2)
	s.refusedCopy("erasure:orders")
	s.trimWest(4)
	s.refusedCopy("records:orders erasure:orders")
	s.mustCopyBack(reverse.Options{DeleteRecords: true, Accept: loss.Consent{"records"}})
	s.expect(s.east, "orders", "4e")
}

func TestAShorterRetentionAtKafkaIsAnException(t *testing.T) {
	s := promoted(t, true)
	weekOld := &kgo.Record{Topic: "orders", Value: []byte("d"), Timestamp: time.Now().Add(-8 * 24 * time.Hour)}
	forEver := []kadm.AlterConfig{{Name: "retention.ms", Value: new("-1")}}
	_, err := s.west.Client().Admin.AlterTopicConfigs(s.ctx, forEver, "orders")
	require.NoError(t, errors.Join(err, s.west.Client().ProduceSync(s.ctx, weekOld).FirstErr()))
	s.refusedCopy("retention:orders")
	_, err = s.east.Client().Admin.AlterTopicConfigs(s.ctx, forEver, "orders")
	require.NoError(t, err)
	s.mustCopyBack(reverse.Options{})
}

func TestKafkasRetentionCountsForOlderRecordsToo(t *testing.T) {
	s := promoted(t, true)
	f := func(want string) {
		t.Helper()
		r, err := reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Copy: true, Promoted: client.Options{Servers: []string{s.west.Addr}}})
		require.NoError(t, err)
		r.Close()
		var got []string
		for _, e := range r.Plan.Account {
			got = append(got, fmt.Sprint(e.Kind, " ", e.When, " ", e.Expected, " ", e.Offsets))
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("account %+v, want %q", r.Plan.Account, want)
		}
	}
	f("")
	s.alter(s.east, "retention.ms", "86400000")
	f("retention later true unknown")
	s.alter(s.east, "retention.ms", "0")
	f("retention next retention check false unknown")

	// A size limit that is equal on both sides costs Kafka records only if it gets new ones.
	for _, b := range []*brokertest.Broker{s.east, s.west} {
		s.alter(b, "retention.ms", "-1")
		s.alter(b, "retention.bytes", "1000000")
	}
	f("")
	s.west.Client().Write("orders", "d")
	f("retention later true unknown")
}

func TestRecordsInAPartitionThatOnlyKafkaHasAreAnException(t *testing.T) {
	s := promoted(t, false)
	_, err := s.east.Client().Admin.UpdatePartitions(s.ctx, 2, "orders")
	require.NoError(t, err)
	producer := s.east.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	producer.Send(&kgo.Record{Topic: "orders", Partition: 1})
	s.refusedCopy("duplicate:orders")
	s.mustCopyBack(reverse.Options{Accept: loss.Consent{"duplicate"}})
}

func TestATransactionThatOnlyKafkaHasCommittedIsAnException(t *testing.T) {
	s := beforePromotion(t)
	producer := s.east.Client(kgo.TransactionalID("t"))
	require.NoError(t, producer.BeginTransaction())
	producer.Write("orders", "open")
	require.Until(s, "the open transaction is copied", func() bool { return s.westTopic("orders").Partitions[0].HighWatermark == 4 })
	failover := &mirrorjob.Failover{KeepAll: true, Accept: loss.Consent{loss.AcceptAll}}
	_, err := brokertest.Mirrors(t, s.west.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Failover: failover})
	require.NoError(t, err)
	s.refusedCopy("transaction:orders")
	require.NoError(t, producer.EndTransaction(s.ctx, kgo.TryCommit))
	s.expect(s.east, "orders", "0a 1b 2c 3open")
	s.refusedCopy("transaction:orders")
}

// interrupting is a connection that calls before ahead of each request that changes something at Kafka or in the mirror.
type interrupting struct {
	net.Conn
	before func() error
}

func (c interrupting) Write(b []byte) (int, error) {
	const produce, offsetCommit, createTopics, endTxn, createPartitions, mirrorJob = 0, 8, 19, 26, 37, 57
	isStep := b[5] == mirrorJob && strings.Contains(string(b), `"mirror":`) && !strings.Contains(string(b), `"dry_run"`) &&
		!strings.Contains(string(b), `"status"`)
	if isStep || slices.Contains([]byte{produce, offsetCommit, createTopics, endTxn, createPartitions}, b[5]) {
		if err := c.before(); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(b)
}

// copyUntil runs a copy, and calls at before each change, with its number. The copy is killed once at returns true.
func (s *reversal) copyUntil(at func(change int64) bool) (killed bool, _ error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	var changes atomic.Int64
	dial := func(dialing context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(dialing, network, address)
		return interrupting{conn, func() error {
			if at(changes.Add(1)) {
				cancel()
			}
			return ctx.Err()
		}}, err
	}
	r, err := reverse.Prepare(ctx, reverse.Options{
		Mirror: "m", Copy: true, Promoted: client.Options{Servers: []string{s.west.Addr}, Timeout: time.Minute, Dial: dial},
		Old: client.Options{Timeout: time.Minute, Dial: dial},
	})
	require.NoError(s, err)
	defer r.Close()
	_, err = r.Run(ctx)
	return ctx.Err() != nil, err
}

func TestAKilledCopyIsShownAndCanBeUndoneOrFinished(t *testing.T) {
	s := promoted(t, true)
	s.west.Client().CreateTopic("new", 1, 1)
	s.west.Client().Write("new", "n")
	s.west.Client().Write("orders", "d")
	s.commit(s.west, 4)
	for kill := int64(1); ; kill++ {
		killed, err := s.copyUntil(func(change int64) bool { return change == kill })
		if !killed {
			require.NoError(t, err)
			break
		}
		orders := s.westTopic("orders")
		if orders.Owner == mirrorjob.OwnerSource || orders.WayBack != nil && orders.WayBack.Copying {
			if orders.WayBack.Copying && !strings.Contains(s.wayBackWarning(), "chronik mirror reverse m --topics new,orders --reopen") {
				t.Fatalf("after kill %d: %q", kill, s.wayBackWarning())
			}
			reopened, err := s.reopen(reverse.Options{})
			require.NoError(t, err)
			if len(reopened.Failed) > 0 {
				t.Fatalf("after kill %d: %+v", kill, reopened)
			}
		}
		s.expectFences("orders")
		s.expectAtKafka("g=1")
		if s.east.Image().Topics.ByName("new") != nil || s.wayBackWarning() != "" || s.westTopic("orders").Phase != "promoted" {
			t.Fatalf("after kill %d: %+v", kill, s.westStatus())
		}
	}
	s.east.Client().Write("orders", "e")
	s.east.Client().Write("new", "o")
	s.expect(s.east, "orders", "0a 1b 2c 3d 4e")
	s.expect(s.east, "new", "0n 1o")
	s.expectAtKafka("g=4")
}

func TestAStrayWriteDuringTheCopyIsAnException(t *testing.T) {
	s := promoted(t, false)
	s.west.Client().Write("orders", "d")
	stray := s.east.Client()
	_, err := s.copyUntil(func(change int64) bool {
		if change == 1 {
			_ = stray.ProduceSync(s.ctx, &kgo.Record{Topic: "orders", Value: []byte("stray")})
		}
		return false
	})
	if err == nil || !strings.Contains(err.Error(), "twice") || s.westTopic("orders").Owner != mirrorjob.OwnerNobody {
		t.Fatal(err)
	}
	s.mustCopyBack(reverse.Options{Accept: loss.Consent{"duplicate", "skip"}})
	s.expect(s.east, "orders", "0a 1b 2c 3stray 4d")
}

func TestReopeningWhileKafkaIsDown(t *testing.T) {
	listener := "listeners=PLAINTEXT://127.0.0.1:" + brokertest.FreePort(t)
	s := promoted(t, true, listener)
	s.west.Client().CreateTopic("new", 1, 1)
	s.west.Client().Write("new", "n")
	s.west.Client().Write("orders", "d")
	s.commit(s.west, 4)
	s.mustCopyBack(reverse.Options{})
	s.east.Stop()
	if _, err := s.reopen(reverse.Options{}); err == nil || !strings.Contains(err.Error(), "may have records that this cluster lacks") {
		t.Fatalf("without consent: %v", err)
	}
	reopened, err := s.reopen(reverse.Options{Accept: loss.Consent{"records"}})
	require.NoError(t, err)
	if len(reopened.Failed) != 2 || reopened.Failed[0].Kind != "fence" || !strings.Contains(s.wayBackWarning(), "--reopen") {
		t.Fatalf("%+v, %s", reopened, s.wayBackWarning())
	}
	s.west.Client().Write("orders", "e")

	s.east = brokertest.Start(t, s.east.Dir, listener)
	require.Until(t, "all is undone", func() bool {
		reopened, err := s.reopen(reverse.Options{})
		require.NoError(t, err)
		return len(reopened.Failed) == 0
	})
	s.expectFences("orders")
	s.expectAtKafka("g=1")
	s.awaitWarning("")
	if left := s.westTopic("new").WayBack.Changes(); left != "nothing" {
		t.Errorf("of the topic that was deleted at Kafka, the status says: %s", left)
	}
	s.mustCopyBack(reverse.Options{})
	s.expect(s.east, "orders", "0a 1b 2c 3d 4e")

	s.east.Stop() // for good
	_, err = s.reopen(reverse.Options{Accept: loss.Consent{loss.AcceptAll}})
	require.NoError(t, err)
	if got := s.westTopic("orders"); got.Owner != mirrorjob.OwnerHere || s.wayBackWarning() != "" {
		t.Errorf("%+v, %s", got, s.wayBackWarning())
	}
}

func TestReopeningNeedsNoKafkaAndWarnsOfWhatIsLeft(t *testing.T) {
	s := promoted(t, true)
	s.west.Client().Write("orders", "d")
	s.commit(s.west, 4)
	s.mustCopyBack(reverse.Options{})
	gone := client.Options{Servers: []string{s.west.Addr}} // not the mirror's source
	reopened, err := s.reopen(reverse.Options{Old: gone})
	require.NoError(t, err)
	if len(reopened.Failed) != 1 || !strings.Contains(s.wayBackWarning(), "--reopen") {
		t.Fatalf("%+v, %s", reopened, s.wayBackWarning())
	}
	s.west.Client().Write("orders", "e")
	s.expectFences("orders")

	reopened, err = s.reopen(reverse.Options{})
	require.NoError(t, err)
	s.expectAtKafka("g=1")
	image := s.west.Image()
	ends := site.SourceEnds(image.Mirrors.ByName("m"), image.Topics.ByName("orders"))
	if len(reopened.Staying) != 1 || s.wayBackWarning() != "" || !slices.Equal(ends, []model.Offset{4}) {
		t.Fatalf("%+v, %s, %v", reopened, s.wayBackWarning(), ends)
	}
}
