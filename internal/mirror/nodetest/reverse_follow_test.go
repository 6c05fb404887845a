package nodetest_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// addTopic creates a topic at east, and waits until west mirrors it.
func (s *reversal) addTopic(name string, settings ...string) {
	s.Helper()
	s.east.Client().CreateTopic(name, 1, 1, settings...)
	require.Until(s, name+" is mirrored", func() bool { return s.west.Image().Topics.ByName(name) != nil })
}

func (s *reversal) runJob(b *brokertest.Broker, request mirrorjob.Request) {
	s.Helper()
	request.Mirror = "m"
	_, err := brokertest.Mirrors(s.T, b.Addr).Run(s.ctx, request)
	require.NoError(s, err)
}

func (s *reversal) promoteTopics(b *brokertest.Broker, topics ...string) {
	s.Helper()
	s.runJob(b, mirrorjob.Request{Promote: &mirrorjob.Promote{Topics: topics, Fence: true, IdleMs: 20}})
}

func (s *reversal) mirrorStatus(b *brokertest.Broker) *mirrorjob.MirrorStatus {
	s.Helper()
	status, err := brokertest.Mirrors(s.T, b.Addr).Status(s.ctx, "m")
	require.NoError(s, err)
	return status
}

// expectCalm waits for two rounds of a mirror, and checks that it has nothing to report.
func (s *reversal) expectCalm(b *brokertest.Broker) {
	s.Helper()
	for range 2 {
		before := s.mirrorStatus(b).Synced
		require.Until(s, "the mirror has synced", func() bool { return s.mirrorStatus(b).Synced.After(before) })
	}
	m := s.mirrorStatus(b)
	if n := mirrorjob.Summarize(m.Topics...).WrittenAtSource; n > 0 || len(m.Warnings)+len(m.Errors)+len(m.LeftOut)+len(m.LeftOutGroups) > 0 {
		s.Errorf("%d written at the source; %v %v %v %v", n, m.Warnings, m.Errors, m.LeftOut, m.LeftOutGroups)
	}
}

// awaitWarning waits until west's status has a warning with a text, or none at all if the text is empty.
func (s *reversal) awaitWarning(text string) {
	s.Helper()
	require.Until(s, "west warns: "+text, func() bool {
		warnings := s.mirrorStatus(s.west).Warnings
		return strings.Contains(fmt.Sprint(warnings), text) && (len(warnings) == 0) == (text == "")
	})
}

func (s *reversal) trimTo(b *brokertest.Broker, offset int64) {
	s.Helper()
	trim := kadm.Offsets{}
	trim.AddOffset("orders", 0, offset, -1)
	_, err := b.Client().Admin.DeleteRecords(s.ctx, trim)
	require.NoError(s, err)
}

func TestOneTopicGoesHomeAndComesBackWhileTheRestFollows(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("rest")
	s.promoteTopics(s.west, "orders")
	s.west.Client().Write("orders", "d")
	s.commit(s.west, 4)
	if _, _, err := s.reverse(s.west, reverse.Options{}); err == nil || !strings.Contains(err.Error(), "--topics") {
		t.Fatalf("with a topic that follows: %v", err)
	}
	one := reverse.Options{Topics: []string{"orders"}}
	for range 2 {
		_, _, err := s.reverse(s.west, one)
		require.NoError(t, err)
	}
	s.east.Client().Write("rest", "r")
	s.expect(s.west, "rest", "0r")
	s.expect(s.east, "orders", "0a 1b 2c 3d")
	s.expectOffset(s.east, 4)
	s.expectCalm(s.west)
	s.expectCalm(s.east)

	if owner := s.westTopic("orders").Owner; owner != mirrorjob.OwnerHere {
		t.Errorf("while east follows, the owner is %s", owner)
	}
	s.promoteTopics(s.east, "orders")
	s.awaitWarning("the source has promoted reversed topics (1, such as orders)")
	if owner := s.westTopic("orders").Owner; owner != mirrorjob.OwnerSource {
		t.Errorf("after the promotion at east, the owner is %s", owner)
	}
	s.east.Client().Write("orders", "e")
	s.commit(s.east, 5)
	if _, _, err := s.reverse(s.west, one); err == nil || !strings.Contains(err.Error(), "run chronik mirror reverse there") {
		t.Fatalf("at the side that is no longer the owner: %v", err)
	}
	plan, _, err := s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	if !plan.Follow.Last || s.east.Image().Mirrors.Len() != 0 {
		t.Errorf("east's mirror is left: %+v", plan.Follow)
	}
	s.expect(s.west, "orders", "0a 1b 2c 3d 4e")
	s.expectOffset(s.west, 5)
	s.addTopic("later")
	s.expectCalm(s.west)
}

func TestTheLastTopicHandsThePatternsOver(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("rest")
	s.west.Client().CreateTopic("own", 1, 1)
	s.promote(s.west, true)
	s.west.Client().CreateTopic("new", 1, 1)
	plan, _, err := s.reverse(s.west, reverse.Options{ExcludedTopics: []string{"rest"}})
	require.NoError(t, err)
	if got := fmt.Sprint(plan.Follow.Kept, plan.Follow.New, s.mirrorStatus(s.west).FencedTopics()); got != "[orders] [new] [rest]" {
		t.Fatalf("kept, new and still fenced: %s", got)
	}
	_, _, err = s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.west.Client().CreateTopic("later", 1, 1)
	s.west.Client().Write("later", "l")
	s.expect(s.east, "later", "0l")
	s.expectCalm(s.east)
	if s.east.Image().Topics.ByName("own") != nil || s.west.Image().Mirrors.Len() != 0 {
		t.Error("west's own topic was taken, or its mirror is left")
	}
}

func TestAnUnfinishedReversalIsShownAndCanBeGivenUp(t *testing.T) {
	s := promoted(t, false)
	s.east.Client().Write("orders", "stray")
	if _, _, err := s.reverse(s.west, reverse.Options{Save: os.DevNull}); err == nil {
		t.Fatal("a record was cut without the copy that --save asks for")
	}
	for _, b := range []*brokertest.Broker{s.west, s.east} {
		if warnings := s.mirrorStatus(b).Warnings; !strings.Contains(fmt.Sprint(warnings), "run it again") {
			t.Errorf("warnings: %v", warnings)
		}
	}
	if err := brokertest.Mirrors(t, s.west.Addr).Delete(s.ctx, "m", mirrorjob.Delete{}); err == nil || !strings.Contains(err.Error(), "run it again") {
		t.Fatalf("deleting the only record of the reversal: %v", err)
	}
	_, err := brokertest.Mirrors(t, s.west.Addr).Promote(s.ctx, "m", mirrorjob.Promote{Fence: true})
	if err == nil || !strings.Contains(err.Error(), "--reopen") {
		t.Fatalf("promoting in the middle of the reversal: %v", err)
	}
	west := client.Options{Servers: []string{s.west.Addr}, Timeout: time.Minute}
	_, err = reverse.Reopen(s.ctx, reverse.Options{Mirror: "m", Promoted: west})
	require.NoError(t, err)
	s.east.Client().Write("orders", "again")
	if warnings := s.mirrorStatus(s.west).Warnings; s.east.Image().Mirrors.Len() > 0 || strings.Contains(fmt.Sprint(warnings), "run it again") {
		t.Errorf("east's mirror is left, or west warns: %v", warnings)
	}
	_, result, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
	require.NoError(t, err)
	if c := result.Truncations[0]; c.From != 3 || c.To != 5 {
		t.Errorf("cut: %+v", c)
	}
}

func TestATopicDoesNotGoHomeWithoutItsSchemas(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("rest")
	s.promoteTopics(s.west, "orders")
	one := reverse.Options{Topics: []string{"orders"}}
	_, _, err := s.reverse(s.west, one)
	require.NoError(t, err)
	second, err := brokertest.Mirrors(t, s.west.Addr).Promote(s.ctx, "m", mirrorjob.Promote{IdleMs: 20})
	require.NoError(t, err)
	if len(second.Topics) != 1 || !strings.Contains(fmt.Sprint(second.Warnings), "orders stays as it is") {
		t.Errorf("the reversed topic counts as promoted: %+v", second)
	}
	_, err = rest.Call[rest.Schema](s.ctx, schemaclient.Over(s.west.Client()), "POST", "/subjects/a/versions", rest.Schema{Text: `"int"`})
	require.NoError(t, err)
	_, err = brokertest.Mirrors(t, s.east.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 20}})
	if err == nil || !strings.Contains(err.Error(), "repeat chronik mirror reverse") {
		t.Fatal(err)
	}
	_, _, err = s.reverse(s.west, one)
	require.NoError(t, err)
	s.promote(s.east, false)
	_, err = rest.Get[rest.Schema](s.ctx, schemaclient.Over(s.east.Client()), "/subjects/a/versions/1")
	require.NoError(t, err)
}

func TestALeftOutTopicNeedsConsentBeforeAnyChange(t *testing.T) {
	s := promoted(t, false)
	s.east.Client().CreateTopic("twin", 1, 1)
	s.west.Client().CreateTopic("twin", 1, 1)
	if _, _, err := s.reverse(s.west, reverse.Options{}); err == nil || s.east.Image().Mirrors.Len() > 0 {
		t.Fatalf("without consent: %v", err)
	}
	_, _, err := s.reverse(s.west, reverse.Options{Accept: loss.Consent{"topic:twin"}})
	require.NoError(t, err)
}

func TestATopicThatWasDeletedHereDoesNotComeBackUnnoticed(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("gone")
	s.promote(s.west, false)
	_, err := s.west.Client().Admin.DeleteTopic(s.ctx, "gone")
	require.NoError(t, err)
	s.refusedCopy("erasure:gone")
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if len(plan.Account) != 1 || plan.Account[0].Name != "gone" || !s.east.Image().Topics.ByName("gone").DeletedAtSource() {
		t.Errorf("account: %+v", plan.Account)
	}
}

// The output is in another topic than the offset, and that topic is reversed first.
func TestAnOffsetWhoseOutputIsCutIsDeleted(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("out")
	s.promote(s.west, false)
	s.east.Client().Write("out", "A", "B")
	admin := s.east.Client().Admin
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 2, -1)
	require.NoError(t, admin.CommitAllOffsets(s.ctx, "app", offsets))
	s.commit(s.east, 3)
	out := reverse.Options{Topics: []string{"out"}, Save: t.TempDir()}
	s.refusedReversal(out, "offset:app offset:g", "in orders on the old side, and may have produced records that are cut; reverse those")
	out.Accept = loss.Consent{"offset"}
	_, _, err := s.reverse(s.west, out)
	require.NoError(t, err)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if got := fmt.Sprint(plan.Follow.Offsets); got != "[{{app orders 0} 2 -1 false false} {{g orders 0} 3 1 false false}]" {
		t.Errorf("plan: %s", got)
	}
	if left, _ := admin.FetchOffsets(s.ctx, "app"); len(left) > 0 {
		t.Errorf("app has %v", left)
	}
	s.expectOffset(s.east, 1)
}

// refusedReversal checks that a reversal fails with exactly these exceptions and with a text, and that it has not begun.
func (s *reversal) refusedReversal(o reverse.Options, want, text string) {
	s.Helper()
	plan, _, err := s.reverse(s.west, o)
	var got []string
	for _, e := range plan.LeftOut {
		got = append(got, e.Kind+":"+e.Name)
	}
	if err == nil || !strings.Contains(err.Error(), text) || strings.Join(got, " ") != want || s.east.Image().Mirrors.Len() > 0 {
		s.Fatalf("error %v, exceptions %v, want %s", err, got, want)
	}
}

// The input goes on following, and then moves later than the output. Both sides have the same offset, which proves nothing.
func TestAnOffsetThatNoReversalCanResetNeedsConsent(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("out")
	s.runJob(s.west, mirrorjob.Request{Promote: &mirrorjob.Promote{Topics: []string{"out"}, IdleMs: 20}})
	s.east.Client().Write("out", "B", "C")
	s.commit(s.east, 3)
	s.expectOffset(s.west, 3)
	s.refusedReversal(reverse.Options{Topics: []string{"out"}, Save: t.TempDir()}, "offset:g", "chronik group seek")
	s.promoteTopics(s.west, "orders")
	s.refusedReversal(reverse.Options{Save: t.TempDir()}, "offset:g", "chronik group seek")
}

func TestAnOffsetThatBothSidesHadAtTheMoveNeedsNoConsent(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("out")
	s.promote(s.west, false)
	s.east.Client().Write("out", "stray")
	_, _, err := s.reverse(s.west, reverse.Options{Topics: []string{"out"}, Save: t.TempDir()})
	require.NoError(t, err)
}

func TestAGroupThatStayedKeepsItsProgress(t *testing.T) {
	s := promoted(t, true)
	s.commit(s.east, 3)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if got := fmt.Sprint(plan.Follow.Offsets); got != "[{{g orders 0} 3 3 true true}]" {
		t.Errorf("plan: %s", got)
	}
	require.Until(t, "east has copied offsets", func() bool { return !s.mirrorStatus(s.east).Synced.IsZero() })
	s.expectOffset(s.east, 3)
}

func TestRecordsThatWereDeletedHereAreDeletedThere(t *testing.T) {
	f := func(name string, strays ...string) {
		t.Run(name, func(t *testing.T) {
			s := promoted(t, false)
			s.east.Client().Write("orders", strays...)
			s.west.Client().Write("orders", "d", "e")
			s.trimTo(s.west, 4)
			plan, _, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
			require.NoError(t, err)
			if got := fmt.Sprint(plan.Follow.Restarts); got != "[{orders 0 4 false}]" {
				t.Errorf("plan: %s", got)
			}
			s.promote(s.east, false)
			s.expect(s.east, "orders", "4e")
		})
	}
	f("beyond the old end")
	f("below the old end", "x", "y", "z")
}

func TestALogThatCannotBeCutIsFoundInThePlan(t *testing.T) {
	s := promoted(t, false)
	s.east.Client().Write("orders", "x", "y")
	s.commit(s.east, 5)
	s.trimTo(s.east, 5)
	s.west.Client().Write("orders", "d")
	s.trimTo(s.west, 4) // the old side cannot start anew there
	_, _, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
	refusal, ok := errors.AsType[*reverse.UncuttableError](err)
	if !ok || refusal.Partitions[0].Cause != mirrorjob.CauseTrimmed || s.east.Image().Mirrors.Len() > 0 {
		t.Fatal(err)
	}

	// The remedy. The topic comes back while the deleted one is kept, and must not get its former offsets.
	admin := s.east.Client().Admin
	_, err = s.west.Client().Admin.DeleteGroup(s.ctx, "g")
	require.NoError(t, err)
	_, err = admin.DeleteTopic(s.ctx, "orders")
	require.NoError(t, err)
	_, _, err = s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.expect(s.east, "orders", "")
	if left, _ := admin.FetchOffsets(s.ctx, "g"); len(left) > 0 {
		t.Errorf("the group has %v", left)
	}
}

func TestAFailoverMovesAllGroups(t *testing.T) {
	s := beforePromotion(t)
	s.expectOffset(s.west, 1)
	s.expect(s.west, "orders", "0a 1b 2c")
	s.runJob(s.west, mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true}})
	s.commit(s.east, 2)
	_, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.commit(s.west, 3)
	s.expectOffset(s.east, 3)
}

// compactAway writes to a compacted topic until its cleaner has removed the record at an offset.
func (s *reversal) compactAway(b *brokertest.Broker, topic string, offset int64) {
	s.Helper()
	producer := b.Client()
	require.Until(s, fmt.Sprint("offset ", offset, " is compacted"), func() bool {
		producer.Send(&kgo.Record{Topic: topic, Key: []byte("filler"), Value: []byte("f")})
		return s.firstOffsetFrom(b, topic, offset) > offset
	})
}

func (s *reversal) firstOffsetFrom(b *brokertest.Broker, topic string, offset int64) int64 {
	consumer := b.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(offset)}}))
	defer consumer.Close()
	return consumer.Read(1)[0].Offset
}

func TestAKeyWhoseTombstoneIsGoneIsDeletedThere(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("table", "cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=10", "min.cleanable.dirty.ratio=0.001")
	s.east.Client().Send(&kgo.Record{Topic: "table", Key: []byte("k"), Value: []byte("v")})
	s.promote(s.west, false)
	s.west.Client().Send(&kgo.Record{Topic: "table", Key: []byte("k")})
	s.compactAway(s.west, "table", 1)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if len(plan.Follow.Restarts) != 1 {
		t.Errorf("plan: %+v", plan.Follow)
	}
	s.promote(s.east, false)
	if first := s.firstOffsetFrom(s.east, "table", 0); first < 2 {
		t.Errorf("the old side has offset %d", first)
	}
}

func TestAnOldSideThatDoesNotCompactIsToldOfMissedTombstones(t *testing.T) {
	s := promoted(t, false)
	for _, setting := range []string{"cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=10", "min.cleanable.dirty.ratio=0.001"} {
		name, value, _ := strings.Cut(setting, "=")
		s.alter(s.west, name, value)
	}
	s.west.Client().Send(&kgo.Record{Topic: "orders", Key: []byte("k")})
	s.compactAway(s.west, "orders", 3)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	a := slices.DeleteFunc(plan.Account, func(e loss.Entry) bool { return e.Kind == loss.KindSetting })
	if len(plan.Follow.Restarts) != 0 || len(a) != 1 || !strings.Contains(a[0].Reason, "tombstones") {
		t.Errorf("restarts: %+v, account: %+v", plan.Follow.Restarts, a)
	}
}

// The promoted log starts at the common point, as after a failover to a copy whose records had all expired.
func TestMissedTombstonesAtTheStartOfThePromotedLogAreInTheAccount(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "1"}, "log.retention.ms=-1")
	s.promote(s.west, false)
	s.awaitStart(s.west, 3)
	for _, setting := range []string{"cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=10", "min.cleanable.dirty.ratio=0.001"} {
		name, value, _ := strings.Cut(setting, "=")
		s.alter(s.west, name, value)
	}
	s.west.Client().Send(&kgo.Record{Topic: "orders", Key: []byte("k")})
	s.compactAway(s.west, "orders", 3)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	a := slices.DeleteFunc(plan.Account, func(e loss.Entry) bool { return e.Kind == loss.KindSetting })
	if len(plan.Follow.Restarts) != 0 || len(a) != 1 || !strings.Contains(a[0].Reason, "tombstones") {
		t.Errorf("restarts: %+v, account: %+v", plan.Follow.Restarts, a)
	}
}
