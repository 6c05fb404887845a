package rules

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

var data, state, other = model.TopicID{1}, model.TopicID{2}, model.TopicID{3}

func partitionRecord(topic model.TopicID, number model.Partition, epoch model.LeaderEpoch) meta.Record {
	replicas := []model.NodeID{1}
	return &meta.PartitionRecord{Topic: topic, Index: number, Replicas: replicas, ISR: replicas, Leader: 1, LeaderEpoch: epoch}
}

// imageWith returns an image of index 100, whose partition data-0 has a leader epoch, and the remote log [0, 10) in generation 5.
func imageWith(t *testing.T, epoch model.LeaderEpoch, more ...meta.Record) *meta.Image {
	t.Helper()
	image, err := new(meta.Image).After(append([]meta.Record{
		&meta.VersionRecord{Version: meta.Version4}, &meta.RegisterBrokerRecord{ID: 1},
		&meta.TopicRecord{ID: data, Name: "data"}, partitionRecord(data, 0, epoch),
		&meta.TopicRecord{ID: state, Name: "__transaction_state", Internal: true}, partitionRecord(state, 0, 0),
		&meta.RemoteLogRecord{Topic: data, Log: model.RemoteLog{Generation: 5, Manifest: "m", End: 10}},
		&meta.BucketRecord{ID: "own", Generation: 7, Sources: []meta.BucketSource{{ID: "lent"}, {ID: "owned", Owned: true}}},
	}, more...), 100)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func TestCheckCut(t *testing.T) {
	before := imageWith(t, 3)
	f := func(after *meta.Image, offset, held, released model.Offset, want string) {
		t.Helper()
		err := CheckCut(before, after, []Mark{{Topic: data, Offset: offset}, {Topic: state, Offset: held, Released: released}})
		if want == "" && err != nil || want != "" && (!errors.Is(err, ErrVoid) || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f(before, 10, 4, 4, "")
	f(before, 10, 4, 5, "__transaction_state-0 was not held back")
	f(before, 10, 4, model.NoOffset, "was not held back")
	f(before, 10, model.NoOffset, model.NoOffset, "has not reported")
	f(before, 9, 4, 4, "data-0 has not reported")
	f(imageWith(t, 4), 10, 4, 4, "data-0 has another leader")
	f(imageWith(t, 3, partitionRecord(data, 1, 0)), 10, 4, 4, "grown")
	f(imageWith(t, 3, &meta.TopicRecord{ID: other, Name: "new"}, partitionRecord(other, 0, 0)), 10, 4, 4, "created")
	f(imageWith(t, 3, &meta.RemoveTopicRecord{ID: data}), 10, 4, 4, "deleted")
}

func TestOnlyWhatCannotBeCommittedIsSettled(t *testing.T) {
	for _, horizon := range []*meta.Image{imageWith(t, 3), imageWith(t, 3, &meta.SoftDeleteTopicRecord{ID: data, Deleted: 1, Until: 2})} {
		f := func(o LogObject, want bool) {
			t.Helper()
			if got := Settled(horizon, o); got != want {
				t.Errorf("%+v: got %t", o, got)
			}
		}
		f(LogObject{Folder: "own", Topic: data, Generation: 5, LeaderEpoch: 3, Index: 99}, true)
		f(LogObject{Folder: "own", Topic: data, Generation: 6, LeaderEpoch: 3, Index: 99}, false)
		f(LogObject{Folder: "own", Topic: data, Generation: 6, LeaderEpoch: 2, Index: 99}, true)
		f(LogObject{Folder: "own", Topic: data, Generation: 1, LeaderEpoch: 0, Index: 100}, false) // restored anew since
		f(LogObject{Folder: "own", Topic: data, Partition: 1, Index: 99}, false)
		f(LogObject{Folder: "own", Topic: other, Generation: 1, Index: 99}, true)
		f(LogObject{Folder: "own", Topic: other, Generation: 1, Index: 101}, false)
		f(LogObject{Folder: "owned", Topic: data, Generation: 9, LeaderEpoch: 9, Index: 900}, true)
		f(LogObject{Folder: "lent", Topic: other}, false)
		f(LogObject{Folder: "foreign", Topic: other}, false)
		if !RemoteLog(horizon, LogObject{Topic: data}).Exists() || RemoteLog(horizon, LogObject{Topic: other}).Exists() {
			t.Error("the wrong topic has a remote log")
		}
		got := fmt.Sprint(RoundSettled(horizon, "own", 7), RoundSettled(horizon, "own", 8), RoundSettled(horizon, "owned", 8), RoundSettled(horizon, "lent", 1))
		if got != "true false true false" {
			t.Errorf("rounds: %s", got)
		}
	}
}

// Whatever the times of the points, all that the retention covers is kept, no point stays for more than a step longer than
// it is needed, and the history stays short.
func TestExpiry(t *testing.T) {
	const retention, step = 3200, 3200 / ExpirySteps
	rapid.Check(t, func(t *rapid.T) {
		var history History
		var all []meta.RestorePoint
		var oldest meta.RestorePoint
		now := model.Timestamp(1)
		for range 400 {
			now += model.Timestamp(rapid.SampledFrom([]int{1, 1, 7, 7, 30, 30, 30, 99, 101, 2000}).Draw(t, "pause"))
			if len(all) == 0 || rapid.IntRange(0, 9).Draw(t, "idle") > 0 {
				all = append(all, meta.RestorePoint{Key: fmt.Sprint(now), Time: now})
				history = history.With(all[len(all)-1], oldest, retention*time.Millisecond)
			}
			next := history.Oldest(oldest, now, retention*time.Millisecond)
			if next.Time < oldest.Time || next != all[0] && now-next.Time < retention || len(history) > 2*ExpirySteps+4 {
				t.Fatalf("at %d the oldest goes from %v to %v, with %d in the history", now, oldest, next, len(history))
			}
			for _, p := range all {
				if now-p.Time >= retention+step && p.Time > next.Time {
					t.Fatalf("at %d the oldest is %v, although %v would do", now, next, p)
				}
			}
			oldest = next
		}
	})
}
