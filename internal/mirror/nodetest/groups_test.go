package nodetest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// newTwoTopics has the topics "orders" and "clicks" with ten records each. The group "g" is at 2 in both.
func newTwoTopics(t *testing.T) *followed {
	f := newFollowed(t, "group.initial.rebalance.delay.ms=0", "share.coordinator.state.topic.num.partitions=1")
	f.from.CreateTopic("clicks", 1, 1)
	for _, topic := range []string{"orders", "clicks"} {
		require.NoError(t, f.write(f.source, topic, 10))
		f.commitIn(f.from.Admin, "g", topic, 2)
	}
	f.mirror(model.MirrorSpec{})
	f.awaitOffset("g", "orders", 2)
	f.awaitOffset("g", "clicks", 2)
	require.Until(t, "the clock has moved", func() bool {
		return model.TimestampOf(time.Now()) > f.target.Image().Mirrors.ByName("m").Created
	})
	return f
}

func (f *followed) commitIn(admin *kadm.Client, group, topic string, offset int64) {
	f.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1})
	require.NoError(f.t, admin.CommitAllOffsets(f.ctx, group, offsets))
}

func (f *followed) awaitOffset(group, topic string, want int64) {
	f.t.Helper()
	require.Until(f.t, "the target has the offset in "+topic, func() bool {
		offsets, _ := f.to.Admin.FetchOffsets(f.ctx, group)
		o, ok := offsets.Lookup(topic, 0)
		return ok && o.At == want
	})
}

// exceptions returns the exceptions of a dry run as KIND:NAME. It checks that the promotion itself is refused if there
// are any, and that neither has changed anything.
func (f *followed) exceptions(q mirrorjob.Promote) (all []string) {
	f.t.Helper()
	q.DryRun, q.Fence = true, len(q.Groups) == 0
	r, err := f.promote(q)
	require.NoError(f.t, err)
	for _, e := range r.Exceptions {
		all = append(all, e.Kind+":"+e.Name)
	}
	q.DryRun = false
	if len(all) > 0 {
		if _, err := f.promote(q); err == nil || !strings.Contains(err.Error(), "--accept") {
			f.t.Fatalf("a promotion with the exceptions %v: %v", all, err)
		}
	}
	require.Equal(f.t, f.topic("orders").Mirror.Phase, model.MirrorFollowing)
	require.Equal(f.t, settingOfTopic(f.source, "orders", "max.message.bytes"), "")
	return all
}

func TestAGroupThatRunsOnAPromotedTopicGetsItsOtherOffsets(t *testing.T) {
	t.Parallel()
	for name, protocol := range map[string]kgo.Opt{
		"classic": kgo.Balancers(kgo.RangeBalancer()), "consumer": kgo.ServerSideBalancer(),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newTwoTopics(t)
			_, err := f.promote(mirrorjob.Promote{Topics: []string{"clicks"}})
			require.NoError(t, err)
			member := f.target.Client(protocol, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("clicks"), kgo.DisableAutoCommit())
			require.NoError(t, member.CommitRecords(f.ctx, member.PollRecords(f.ctx, 1).Records()...))
			f.commitIn(f.from.Admin, "g", "orders", 7)
			f.awaitOffset("g", "orders", 7)

			here := f.committedHere()
			if len(here) != 1 || here[0].Topic != "clicks" || len(f.status().MovedGroups) > 0 {
				t.Errorf("committed here: %+v; moved: %v", here, f.status().MovedGroups)
			}
			f.commitIn(f.from.Admin, "g", "orders", 9)
			_, err = f.promote(mirrorjob.Promote{})
			require.NoError(t, err)
			require.Equal(t, f.committed("g", 0), 9)
		})
	}
}

func TestACommitHereMovesOneTopicUntilTheGroupIsResumed(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	f.commitIn(f.to.Admin, "g", "orders", 8)
	f.commit(f.to.Admin, "g", 1, 0)
	require.Until(t, "the move is recorded", func() bool { return len(f.status().Moves) == 1 })
	require.Equal(t, strings.Join(f.status().Moves[0].Topics, ","), "orders")
	require.Equal(t, strings.Join(f.exceptions(mirrorjob.Promote{}), ","), "group:g") // it may have been a trial read
	require.Equal(t, len(f.status().Warnings), 0)

	f.commitIn(f.from.Admin, "g", "orders", 4)
	f.commitIn(f.from.Admin, "g", "clicks", 5)
	f.awaitOffset("g", "clicks", 5)
	require.Until(t, "the status warns", func() bool { return len(f.status().Warnings) == 1 })
	require.Equal(t, f.committed("g", 0), 8)
	require.Equal(t, strings.Join(f.exceptions(mirrorjob.Promote{}), ","), "group:g")
	require.Equal(t, strings.Join(f.exceptions(mirrorjob.Promote{Groups: []string{"g"}}), ","), "group:g")
	require.Equal(t, len(f.exceptions(mirrorjob.Promote{Topics: []string{"clicks"}})), 0)

	require.NoError(t, f.resumeGroups(mirrorjob.ResumeGroups{Groups: []string{"g"}}))
	require.Equal(t, f.committed("g", 0), 4)
	require.Equal(t, f.committed("g", 1), -1)
	require.Equal(t, len(f.status().Moves)+len(f.status().Warnings), 0)
	f.commitIn(f.from.Admin, "g", "orders", 6)
	f.awaitOffset("g", "orders", 6)
}

func TestOnlyAGroupThatACommandHasMovedMayBeAheadOfTheSource(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	f.commitIn(f.to.Admin, "g", "orders", 8)
	move := mirrorjob.Promote{Groups: []string{"g"}, Topics: []string{"orders"}}
	require.Equal(t, strings.Join(f.exceptions(move), ","), "group:g")
	require.Until(t, "the move is recorded", func() bool { return len(f.status().Moves) == 1 })
	_, err := f.to.Admin.DeleteGroup(f.ctx, "g")
	require.NoError(t, err)
	f.awaitOffset("g", "orders", 2)

	_, err = f.promote(move)
	require.NoError(t, err)
	f.commitIn(f.to.Admin, "g", "orders", 8)
	r, err := f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	if r.Account == nil || len(r.Account) > 0 || len(r.KeptGroups) != 1 {
		t.Errorf("the result is %+v", r)
	}
}

func TestAGroupMovesAndReturnsTopicByTopic(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	member := f.source.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("clicks"), kgo.DisableAutoCommit())
	records := member.PollRecords(f.ctx, 1).Records()
	_, err := f.promote(mirrorjob.Promote{Groups: []string{"g"}, Topics: []string{"orders"}})
	require.NoError(t, err)
	plan, err := f.promote(mirrorjob.Promote{DryRun: true})
	require.NoError(t, err)
	require.Equal(t, strings.Join(plan.ActiveGroups, ","), "g")
	require.NoError(t, member.CommitRecords(f.ctx, records...))
	f.awaitOffset("g", "clicks", 3)
	member.LeaveGroup()

	_, err = f.promote(mirrorjob.Promote{Groups: []string{"g"}})
	require.NoError(t, err)
	require.NoError(t, f.resumeGroups(mirrorjob.ResumeGroups{Groups: []string{"g"}, Topics: []string{"clicks"}}))
	f.commitIn(f.from.Admin, "g", "orders", 9)
	f.commitIn(f.from.Admin, "g", "clicks", 9)
	f.awaitOffset("g", "clicks", 9)
	require.Equal(t, f.committed("g", 0), 2)
	if move := f.status().Moves[0]; !move.AllTopics || !slices.Equal(move.Except, []string{"clicks"}) {
		t.Errorf("the move is %+v", move)
	}
}

func TestAShareGroupMovesTopicByTopic(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	source, target := f.source.Client(), f.target.Client()
	copyStart := func(topic string, start int64) {
		t.Helper()
		require.Until(t, "the source has the start", func() bool {
			r := kmsg.AlterShareGroupOffsetsRequest{GroupID: "s", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
				{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: start}}},
			}}
			resp, err := r.RequestWith(f.ctx, source)
			return err == nil && resp.ErrorCode == 0
		})
		require.Until(t, "the start is copied", func() bool {
			r := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "s"}}}
			resp, err := r.RequestWith(f.ctx, target)
			return err == nil && slices.ContainsFunc(resp.Groups[0].Topics, func(one kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool {
				return one.Topic == topic && one.Partitions[0].StartOffset == start
			})
		})
	}
	copyStart("clicks", 1)
	member := f.target.Client(kgo.ShareGroup("s"), kgo.ConsumeTopics("clicks"))
	require.NoError(t, member.PollRecords(f.ctx, 1).Err())
	copyStart("orders", 4)
	here := f.committedHere()
	if len(here) != 1 || here[0].Topic != "clicks" || !here[0].Share {
		t.Errorf("committed here: %+v", here)
	}
	member.Close()
	require.Until(t, "the member has left, and the group follows again", func() bool {
		return f.resumeGroups(mirrorjob.ResumeGroups{Groups: []string{"s"}}) == nil
	})
	copyStart("clicks", 3)
}

// The source lists a partition for a group only once an offset in it is committed. Until the transaction's marker has
// arrived, the group seems to have none.
func TestAPromotionWaitsForAGroupsFirstCommit(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	client := f.source.Client()
	p, err := (&kmsg.InitProducerIDRequest{TransactionalID: new("job"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}).
		RequestWith(f.ctx, client)
	require.NoError(t, err)
	conn := f.source.Raw(t)
	conn.Ask(&kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: "job", Group: "first", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch})
	require.Equal(t, conn.Ask(&kmsg.TxnOffsetCommitRequest{
		Version: 3, TransactionalID: "job", Group: "first", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 6}}}},
	}).(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode, 0)

	_, err = f.promote(mirrorjob.Promote{Topics: []string{"clicks"}}) // another team's transaction does not hold it up
	require.NoError(t, err)
	timeoutMs := int64(250)
	require.Until(t, "a promotion has got as far as the transaction", func() bool {
		timeoutMs *= 2 // on a busy machine, the steps before that take longer
		_, err := f.promote(mirrorjob.Promote{TimeoutMs: timeoutMs})
		if err == nil {
			t.Fatal("promoted with a pending offset")
		}
		return strings.Contains(err.Error(), `group "first" from the source: it has an open transaction`)
	})
	conn.Ask(&kmsg.EndTxnRequest{Version: 3, TransactionalID: "job", ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: true})
	_, err = f.promote(mirrorjob.Promote{})
	require.NoError(t, err)
	require.Equal(t, f.committed("first", 0), 6)
}

func TestAPromotionNamesATransactionThatSpansTheSwitch(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	producer := f.source.Client(kgo.TransactionalID("both"))
	require.NoError(t, producer.BeginTransaction())
	producer.Send(&kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "clicks"})
	plan, err := f.promote(mirrorjob.Promote{Topics: []string{"orders"}, DryRun: true})
	require.NoError(t, err)
	if len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0].Text, `"both"`) || plan.Following != 1 {
		t.Errorf("the plan is %+v", plan)
	}
	_, err = f.promote(mirrorjob.Promote{Topics: []string{"orders"}, TimeoutMs: 100})
	if err == nil || !strings.Contains(err.Error(), `transaction "both" is open in clicks, orders`) {
		t.Errorf("the promotion: %v", err)
	}
}

func TestAPromotionNeedsConsentForWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	f.to.CreateTopic("taken", 1, 1)
	f.from.CreateTopic("taken", 1, 1)

	// The group has a member here, so the source's next commit cannot be written.
	member := f.target.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	require.NoError(t, member.PollRecords(f.ctx, 1).Err())
	require.Equal(t, strings.Join(f.exceptions(mirrorjob.Promote{}), ","), "topic:taken")
	f.commitIn(f.from.Admin, "g", "orders", 7)

	require.NoError(t, f.mirrors.Pause(f.ctx, "m"))
	require.Until(t, "the mirror has a gap", func() bool { // a fetch may have been under way
		require.NoError(t, f.write(f.source, "clicks", 5))
		ends, err := f.from.Admin.ListEndOffsets(f.ctx, "clicks")
		require.NoError(t, err)
		_, err = f.from.Admin.DeleteRecords(f.ctx, ends.Offsets())
		require.NoError(t, err)
		return ends["clicks"][0].Offset > 15
	})
	require.NoError(t, f.mirrors.Update(f.ctx, "m", mirrorjob.Update{SkipGaps: new(true), Paused: new(false)}, nil))
	require.Until(t, "the gap is skipped", func() bool { return f.topic("clicks").MirroredOf(0).Notice != "" })

	all := f.exceptions(mirrorjob.Promote{})
	require.Equal(t, strings.Join(all, ","), "topic:taken,partition:clicks-0,group:g")
	require.Equal(t, strings.Join(f.exceptions(mirrorjob.Promote{Topics: []string{"orders"}}), ","), "group:g")
	r, err := f.promote(mirrorjob.Promote{Accept: all})
	require.NoError(t, err)
	require.Equal(t, len(r.Exceptions), 3)
	if _, err := f.promote(mirrorjob.Promote{}); err == nil {
		t.Error("a repeated promotion hides the topic")
	}
}

// committedHere returns where the target's own clients have committed in the mirror's topics.
func (f *followed) committedHere() []mirrorjob.LocalCommits {
	step := mirrorjob.CopyBack{Step: mirrorjob.CopyBackGroups, DryRun: true, Topics: []mirrorjob.WayBack{{Topic: "orders"}, {Topic: "clicks"}}}
	r, err := f.mirrors.Run(f.ctx, mirrorjob.Request{Mirror: "m", CopyBack: &step})
	require.NoError(f.t, err)
	return r.CopyBack.Commits
}

func TestAMirrorNoticesACommitOfVersion1WithAnOldTime(t *testing.T) {
	t.Parallel()
	f := newTwoTopics(t)
	commit := &kmsg.OffsetCommitRequest{Version: 1, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 8, Timestamp: 1}}}}}
	require.NoError(t, kerr.ErrorForCode(f.target.Raw(t).Ask(commit).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode))
	require.Until(t, "the move is recorded", func() bool { return len(f.status().Moves) == 1 })
}
