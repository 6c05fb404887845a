package failover

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/testkit/require"
)

func testTarget(t *testing.T) *target {
	packed, err := note.Pack(json.NewEncoder, detail{
		Patterns: model.MirrorSpec{ExcludedTopics: []string{"excluded"}, ExcludedGroups: []string{"excluded"}}, Absent: []string{"absent"},
		Topics: map[string]topicDetail{"t": {
			Epochs: []model.LeaderEpoch{3, 3},
			Groups: map[string]groupDetail{"g": {Offsets: map[model.Partition]model.Offset{0: 7}}, "ahead": {Offsets: map[model.Partition]model.Offset{0: 99}}},
		}},
	})
	require.NoError(t, err)
	bounds := model.MirrorCheckpointTopic{Starts: []model.Offset{0, model.NoOffset}, Ends: []model.Offset{10, model.NoOffset}}
	to, err := targetOf(&model.MirrorCheckpoint{Topics: model.MirrorCheckpointTopics{{1}: bounds}, Detail: packed})
	require.NoError(t, err)
	return to
}

func TestOnlyWhatIsNewerThanTheCheckpointIsEmptied(t *testing.T) {
	to := testTarget(t)
	f := func(name string, id byte, p model.Partition, state fetch.State, want model.Offset, consistent bool) {
		t.Helper()
		topic := &meta.Topic{Name: name, ID: model.TopicID{id}, Partitions: make([]meta.Partition, 3)}
		if end, why := to.endOf(topic, p, state, to.isNew(topic)); end != want || (why == "") != consistent {
			t.Errorf("it ends at %d: %q", end, why)
		}
	}
	f("t", 1, 0, fetch.State{End: 20}, 10, true)
	f("t", 1, 0, fetch.State{End: 9}, 9, false)   // truncated since
	f("t", 1, 1, fetch.State{End: 20}, 20, false) // halted then
	f("t", 1, 2, fetch.State{End: 20}, 0, true)
	f("new", 2, 0, fetch.State{End: 20}, 0, true)
	f("new", 2, 0, fetch.State{Start: 5, End: 20}, 20, false)
	f("t", 2, 0, fetch.State{End: 20}, 20, false) // recreated since
	f("absent", 2, 0, fetch.State{End: 20}, 20, false)
	f("excluded", 2, 0, fetch.State{End: 20}, 20, false)
	log := &model.MirroredLog{Epochs: []model.EpochStart{{Epoch: 3}, {Epoch: 4, Start: 10}}}
	if divergedBelow(log, 10, 3) || !divergedBelow(log, 11, 3) || divergedBelow(log, 11, model.NoLeaderEpoch) {
		t.Error("a later epoch replaces the cut's records only if it begins below the end")
	}
}

func TestOffsetsGoBackToTheCheckpointOrTheEnd(t *testing.T) {
	cut, kept := model.TopicPartition{Topic: "t"}, model.TopicPartition{Topic: "t", Partition: 1}
	at := func(offset model.Offset) site.Committed { return site.Committed{Offset: offset} }
	c := site.Commits{
		Offsets:     site.GroupOffsets{"g": {cut: at(15), kept: at(15)}, "new": {cut: at(3)}, "excluded": {cut: at(15)}},
		ShareStarts: site.GroupOffsets{"share": {cut: at(15)}},
	}
	topic := &topicPlan{Topic: &meta.Topic{Name: "t", Partitions: make([]meta.Partition, 2)}, to: testTarget(t), entry: &entry{
		Partitions: []mirrorjob.FailoverPartition{{Topic: "t", End: 10}, {Topic: "t", Partition: 1, End: 20, Inconsistent: "halted"}},
	}}
	c = rewind(c, logsOf(topic))
	want := site.GroupOffsets{"g": {cut: at(7), kept: at(15)}, "new": {cut: at(model.NoOffset)}, "excluded": {cut: at(10)}, "ahead": {cut: at(10)}}
	if !reflect.DeepEqual(c.Offsets, want) || c.ShareStarts["share"][cut] != at(10) {
		t.Errorf("%+v", c)
	}
}

func TestACheckpointIsDroppedOnlyWhileTheSourceAnswers(t *testing.T) {
	var dropped, noted bool
	cluster := site.Cluster{Image: func() *meta.Image { return new(meta.Image) }, Logger: slog.New(slog.DiscardHandler)}
	cluster.Submit = func(_ context.Context, c controller.Command) (any, error) {
		_, sets := c.(controller.SetMirrorCheckpoint)
		dropped, noted = dropped || sets, noted || !sets
		return nil, nil
	}
	m, err := cluster.OpenWith(&meta.Mirror{Checkpoint: new(model.MirrorCheckpoint)}, client.Options{Servers: []string{"127.0.0.1:1"}})
	require.NoError(t, err)
	defer m.Close()
	began := time.Now()
	f := func(answering time.Time, after time.Duration, failure error, wantNote, wantDrop bool) {
		t.Helper()
		loop := &checkpointer{Mirror: m, renewed: began}
		dropped, noted, loop.stuckSince = false, false, answering
		loop.recordOutcome(t.Context(), began.Add(after), failure, map[fetch.ID]fetch.State{{}: {Verified: !answering.IsZero()}})
		if noted != wantNote || dropped != wantDrop {
			t.Errorf("noted: %t, dropped: %t", noted, dropped)
		}
	}
	failure := errors.New("no cut")
	f(began, time.Second, failure, false, false)
	f(began, overdueAfter, failure, true, false)
	f(time.Time{}, overdueAfter, failure, false, false)
	f(began, problemAfter, failure, true, false)
	f(began, dropAfter, failure, true, true)
	f(began, dropAfter, nil, false, false)
	f(time.Time{}, 100*dropAfter, failure, true, false)
	f(began.Add(time.Second), dropAfter, failure, true, false)
}

func TestWhatWasTieredBeforeItsFirstCheckpointIsKept(t *testing.T) {
	for _, topic := range []*meta.Topic{{Name: "t", ID: model.TopicID{1}}, {Name: "new", ID: model.TopicID{2}}} {
		topic.Remotes = []*model.RemoteLog{{End: 11}}
		if end, why := testTarget(t).endOf(topic, 0, fetch.State{End: 20}, topic.Name == "new"); end != 20 || why == "" {
			t.Errorf("%s ends at %d: %q", topic.Name, end, why)
		}
	}
}

func TestUnexplainedGapsAreAllowedOnlyOnceTheyPersist(t *testing.T) {
	began := time.Now()
	f := func(topic string, attempts int, after time.Duration, want bool) {
		t.Helper()
		g := gaps{uncompacted: map[string]bool{"plain": true}, since: began, attempts: attempts}
		g.begin(began.Add(after))
		if g.allows(topic) != want {
			t.Errorf("want %t", want)
		}
	}
	f("plain", 0, 0, true)
	f("compacted", 1, time.Hour, false)
	f("compacted", 100, time.Second, false)
	f("compacted", gapAttemptsMin, preferExactFor, true)
}

func TestACutBelowTheCopyIsNoCheckpoint(t *testing.T) {
	topic := &meta.Topic{Name: "t", ID: model.TopicID{1}, Partitions: make([]meta.Partition, 1)}
	layout := search.Layout{Topics: kadm.TopicDetails{"t": {Partitions: kadm.PartitionDetails{0: {}}}}}
	f := func(copied model.Offset, ok bool) {
		t.Helper()
		c := candidate{target: testTarget(t), source: new(site.Description), topics: map[string]*meta.Topic{"t": topic}}
		c.before = map[fetch.ID]fetch.State{{Topic: topic.ID}: {Led: true, End: copied}}
		c.findLate(nil, nil, layout)
		if (len(c.late) == 0) != ok {
			t.Error(c.late)
		}
	}
	f(10, true)
	f(11, false)
}

func TestAJournalOfAllTopicsGoesOnByTopic(t *testing.T) {
	image, _, err := new(meta.Image).Apply([]meta.Record{
		&meta.VersionRecord{Version: meta.Newest},
		&meta.TopicRecord{Name: "t", ID: model.TopicID{1}},
		&meta.TopicMirrorRecord{Topic: model.TopicID{1}, Mirror: "m", Phase: model.MirrorHeld, Since: 5},
	}, 1)
	require.NoError(t, err)
	packed, err := note.Pack(json.NewEncoder, json.RawMessage(`{"held":5,"keep_all":false,"cut":true,"result":{"checkpoint":"1970-01-01T00:00:01Z",
		"topics":1,"partitions":[{"topic":"t","partition":0,"end":2,"cut_off":3}],"groups":0}}`))
	require.NoError(t, err)
	j, err := journalOf(image, &meta.Mirror{Name: "m", RawNotes: map[string]string{"failover": base64.StdEncoding.EncodeToString(packed)}})
	require.NoError(t, err)
	want := &entry{Held: 5, Checkpoint: 1000, Truncated: true, Partitions: []mirrorjob.FailoverPartition{{Topic: "t", End: 2, Truncated: 3}}}
	if !reflect.DeepEqual(j.Topics["t"], want) {
		t.Errorf("%+v", j.Topics["t"])
	}
}

func TestACheckpointOutlastsTheEndOfADrill(t *testing.T) {
	id, one := model.TopicID{1}, []model.NodeID{1}
	held, err := new(meta.Image).After([]meta.Record{
		&meta.VersionRecord{Version: meta.Newest}, &meta.MirrorRecord{Name: "m"}, &meta.TopicRecord{ID: id, Name: "t"},
		&meta.PartitionRecord{Topic: id, Replicas: one, ISR: one, Leader: model.NoNode},
		&meta.TopicMirrorRecord{Topic: id, Mirror: "m", Phase: model.MirrorHeld},
	}, 1)
	require.NoError(t, err)
	following, err := held.After([]meta.Record{&meta.TopicMirrorRecord{Topic: id, Mirror: "m", Phase: model.MirrorFollowing}}, 2)
	require.NoError(t, err)
	m := &site.Mirror{Name: "m", Cluster: &site.Cluster{Image: func() (now *meta.Image) {
		now, held = held, following
		return now
	}}}
	if !needsCheckpoint(m) {
		t.Error("the checkpoint is dropped, since the topic has begun to follow just now")
	}
}
