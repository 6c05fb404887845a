package fetch

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func abc(s *source)    { s.logs[0].add("a", "b", "c") }
func oldABC(s *source) { abc(s); s.old = true }

var first = ID{Topic: topicID}

func TestBatchesKeepTheirBytes(t *testing.T) {
	for _, old := range []bool{false, true} {
		run(t, 3*fetchersPerBroker, func(s *source) {
			s.old = old
			trimmed, compacted, upgraded, large := s.logs[0], s.logs[1], s.logs[2], s.logs[3]
			trimmed.write(record.BuildOptions{Codec: record.CodecZstd}, "a", "b", "c")
			trimmed.start, trimmed.epoch = 2, 5000
			compacted.add("a", "b", "c", "d")
			compacted.entries = compacted.entries[3:]
			upgraded.addV1("a")
			upgraded.addV1("b")
			large.add(slices.Repeat([]string{strings.Repeat("x", 1_100_000)}, 16)...) // the first response ends within one
		}, func(n *node) {
			n.wantCopy()
			n.source.restart(func() {})
			n.change(func() {
				for _, l := range n.source.logs {
					l.elect(l.end)
					l.add("more")
				}
			})
			n.wantCopy()
			want := []model.EpochStart{{Epoch: 0, Start: 2}, {Epoch: 5001, Start: 3}}
			if log := n.mirrored(); !slices.Equal(log.Epochs, want) || log.Floor < 5001+controller.EpochLead || log.Notice != "" {
				t.Errorf("%+v", log)
			}
		})
	}
}

func TestAnIdleFetcherNamesNoPartitionsAndARecordWaitsForNothing(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.change(func() { n.source.fetches, n.source.named = 0, 0 })
		n.source.change(func() {
			if s := n.source; s.named != 0 || s.fetches > 6 {
				t.Errorf("%d fetches have named %d partitions", s.fetches, s.named)
			}
			n.log.add("d")
		})
		pass(20 * time.Millisecond)
		n.wantCopy()
	})
}

func TestAnUncleanElectionIsFollowedOnRequestAndSaved(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.change(func() { n.log.elect(3); n.log.elect(3); n.log.add("d", "e") })
		n.pause(true)
		// The new leader lacks epoch 2, and has records of an epoch 1 that the copy has never seen.
		n.change(func() {
			n.log.elect(2)
			n.log.epoch = 1
			n.log.add("x", "y", "z", "w")
			n.log.epoch = 3
		})
		n.pause(false)
		pass(time.Second)
		n.wantHalt("--topics t --truncate to move the records from offset 2 on", 5)
		n.resume("")
		n.wantHalt("--truncate", 5)
		n.resume("--truncate")
		n.wantCopy()
		_, path, _ := strings.Cut(n.mirrored().Notice, "from offset 2 to 5 were truncated, and node 1 has saved them in ")
		saved, err := vfs.ReadFile(n.FS, path, 1<<20)
		require.NoError(n.t, err)
		if b, _, _ := record.Split(saved); b.BaseOffset() != 2 || len(saved) != 3*len(b) || filepath.Base(path) != "00000000000000000002.log" {
			t.Errorf("%s has %d bytes", path, len(saved))
		}
		n.change(func() { n.log.elect(5) })
		n.wantHalt("from offset 5 to 6", 6)
	})
}

func TestWhatCannotBeFollowedHalts(t *testing.T) {
	anew := func(values ...string) func(*source) {
		return func(s *source) { s.logs[0] = new(sourceLog); s.logs[0].add(values...) }
	}
	for _, c := range []struct {
		reason          string
		prepare, change func(*source)
	}{
		{`belongs to the cluster "another"`, abc, func(s *source) { s.cluster = "another" }},
		{"other records before offset 3", oldABC, anew("x", "y", "z", "w")},
		{"ends below offset 3", oldABC, anew("x")},
		{"lacks the copied records from offset 2", abc, func(s *source) { s.logs[0].elect(2); s.logs[0].epoch = 0 }},
		{"from offset 3 to 4", abc, func(s *source) { s.logs[0].add("d", "e"); s.logs[0].start = 4 }},
	} {
		run(t, 1, c.prepare, func(n *node) {
			n.source.restart(func() { c.change(n.source) })
			pass(20 * time.Second)
			n.wantHalt(c.reason, 3)
			if err := n.Await(n.t.Context(), map[ID]Goal{first: {End: 3}}); err == nil || !strings.Contains(err.Error(), c.reason) {
				t.Errorf("%s: %v", c.reason, err)
			}
		})
	}
}

func TestOneGapIsSkippedOnRequest(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		gap := func() { n.log.add("d", "e"); n.log.start = n.log.end - 1 }
		n.change(gap)
		n.do(controller.AlterMirroredLogs{
			Node: model.NoNode, Changes: []controller.MirroredLogChange{{Topic: topicID, Halt: new(""), SkipGap: new(true)}},
		})
		pass(2 * time.Second)
		n.wantCopy()
		n.change(gap)
		n.wantHalt("from offset 5 to 6", 5)
		n.resume("--skip-gaps")
		n.wantCopy()
		n.wantNotice("from offset 5 to 6 before they were copied; earlier, the source deleted its records from offset 3 to 4")
	})
}

func TestTheStartFollowsAsFarAsTheCheckpointAllows(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		checkpoint := func(start model.Offset) {
			n.do(controller.SetMirrorCheckpoint{Mirror: mirror, Checkpoint: &model.MirrorCheckpoint{
				Topics: map[model.TopicID]model.MirrorCheckpointTopic{topicID: {Starts: []model.Offset{start}, Ends: []model.Offset{3}}},
			}})
		}
		checkpoint(1)
		n.change(func() { n.log.start = 3 })
		n.source.restart(func() {}) // the batch to compare is gone there
		pass(time.Second)
		if state := n.state(); state.Start != 1 || !state.Verified {
			t.Errorf("%+v", state)
		}
		checkpoint(3)
		pass(time.Second)
		n.wantCopy()
	})
}

func TestTheMetadataComesBeforeTheBatch(t *testing.T) {
	for command, write := range map[string]func(*node){
		"AlterMirroredLogs": func(n *node) { n.log.elect(3); n.log.add("d") },
		"RaiseProducerIDs": func(n *node) {
			n.log.write(record.BuildOptions{Producer: &record.Producer{ID: n.metadata().NextProducerID}}, "d")
		},
	} {
		run(t, 1, abc, func(n *node) {
			before := n.metadata().NextProducerID
			n.refuse(command)
			n.change(func() { write(n) })
			if state := n.state(); state.End != 3 || !strings.Contains(state.Error, "no quorum") {
				t.Errorf("without %s: %+v", command, state)
			}
			n.refuse("")
			pass(2 * time.Second)
			n.wantCopy()
			if raised := n.metadata().Mirrors.Producers().First > before; raised != (command == "RaiseProducerIDs") {
				t.Errorf("%s: raised is %v", command, raised)
			}
		})
	}
}

func TestADamagedBatchIsNotAppended(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.change(func() { n.log.add("d"); n.log.entries[3].bytes[record.HeaderSize+3]++ })
		if state := n.state(); state.End != 3 || !strings.Contains(state.Error, "corrupt") {
			t.Errorf("%+v", state)
		}
	})
}

func TestALostSourceShowsAsLag(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.source.restart(func() { n.source.down = true })
		pass(time.Minute)
		if state := n.Local()[0]; state.Verified || state.Lag < time.Minute || !strings.Contains(state.Error, "source:9092: connection refused") {
			t.Errorf("%+v", state)
		}
		n.change(func() { n.source.down = false; n.log.add("d") })
		n.wantCopy()
	})
}

func TestRatePauseAndQuota(t *testing.T) {
	run(t, 2, abc, func(n *node) {
		copied := func() int64 { return n.Local()[0].TopicBytes }
		n.pause(true)
		n.change(func() {
			for _, l := range n.source.logs {
				l.add(slices.Repeat([]string{strings.Repeat("x", 5000)}, 300)...)
			}
		})
		if copied() > 1000 {
			t.Errorf("%d bytes during a pause", copied())
		}
		n.alterSpec(func(s *model.MirrorSpec) { s.Rate = 100_000 })
		pass(10 * time.Second)
		if got := copied(); got < 950_000 || got > 1_100_000 {
			t.Errorf("%d bytes in 10 s", got)
		}
		n.source.change(func() { n.source.throttleMs, n.source.fetches = 5000, 0 })
		pass(4 * time.Second)
		n.change(func() {
			n.source.throttleMs = 0
			if n.source.fetches > 2 {
				t.Errorf("%d fetches while throttled", n.source.fetches)
			}
		})
		n.pause(false)
		pass(time.Second)
		n.wantCopy()
	})
}

func TestFetchersShareALongRoundTrip(t *testing.T) {
	run(t, fetchersPerBroker, func(s *source) { s.delay = 100 * time.Millisecond }, func(n *node) {
		n.source.change(func() {
			for _, l := range n.source.logs {
				l.add(strings.Repeat("x", 3<<20))
			}
		})
		pass(250 * time.Millisecond)
		n.wantCopy()
	})
}

func TestALoginIsRenewed(t *testing.T) {
	run(t, 1, func(s *source) { s.lifetimeMs = 10_000 }, func(n *node) {
		n.source.change(func() { n.source.logins = 0 })
		pass(20 * time.Second)
		n.change(func() {
			if n.source.logins != 4 { // twice for fetches, and twice for metadata
				t.Errorf("%d logins", n.source.logins)
			}
		})
		n.wantCopy()
	})
}

func TestAwaitTakesNoDivergedLogForACopy(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.source.change(func() { n.source.delay = time.Second; n.log.elect(2); n.log.add("x") })
		goals := map[ID]Goal{first: {End: 3, SourceEpoch: 1}}
		ctx, cancel := context.WithTimeout(n.t.Context(), time.Second/2)
		defer cancel()
		if err := n.Await(ctx, goals); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("too early: %v", err)
		}
		if err := n.Await(n.t.Context(), goals); err == nil || !strings.Contains(err.Error(), "lost records") {
			t.Errorf("after the check: %v", err)
		}
	})
}

func TestAHeldPartitionIsCutAndFinished(t *testing.T) {
	run(t, 1, func(s *source) {
		for id := range model.ProducerID(3) {
			s.logs[0].write(record.BuildOptions{Producer: &record.Producer{ID: id}, Transactional: true}, "v")
		}
	}, func(n *node) {
		commit := map[ID][]model.ProducerID{first: {0}}
		if err := n.EndTransactions(n.t.Context(), commit); err == nil {
			t.Error("a following partition was finished")
		}
		n.do(controller.ChangeMirrorState{Mirror: mirror, Event: meta.EventBeginPromotion, Topics: []controller.ChangedTopic{{ID: topicID}}})
		n.change(func() { n.log.add("late") })
		require.NoError(n.t, n.Truncate(n.t.Context(), map[ID]model.Offset{first: 2}, nil))
		n.wantNotice("from offset 2 to 3 were truncated, and node 1 has saved them in data")
		if _, err := n.Ends(n.t.Context(), maps.Keys(commit)); err == nil || !strings.Contains(err.Error(), "open transaction") {
			t.Errorf("the end of a log with open transactions: %v", err)
		}
		for range 2 {
			if err := n.EndTransactions(n.t.Context(), commit); err != nil {
				t.Error(err)
			}
			ends, err := n.Ends(n.t.Context(), maps.Keys(commit))
			if state := n.state(); err != nil || ends[first] != 4 || state.LastStable != 4 || state.Phase != model.MirrorHeld {
				t.Errorf("%v, %v, %+v", ends, err, state)
			}
		}
	})
}

func TestACompactedCopyCannotGoBackBeforeTheReplacingRecord(t *testing.T) {
	run(t, 1, func(s *source) { abc(s); s.logs[0].entries = s.logs[0].entries[1:] }, func(n *node) {
		n.change(func() { n.log.add("d") })
		if state := n.state(); state.TruncationFloor != 3 {
			t.Errorf("%+v", state)
		}
	})
}

func TestMessagesSurviveTheWire(t *testing.T) {
	sent := &request{op: opEndTransactions, index: 9, items: []item{{ID: ID{topicID, 3}, goal: Goal{7, -1}, commit: []model.ProducerID{1 << 50}}}}
	answer := []outcome{{status: statusDone, detail: "f",
		Led: true, Phase: 2, Start: 1, LastStable: 2, HighWatermark: 3, End: 4, TruncationFloor: 5, SourceEnd: 6, SourceStable: -1, Verified: true,
		SourceEpoch: 8, Lag: time.Second, SourceStart: 9, Error: "e"}}
	asked, answered := sent.encode(), encodeResponse(answer)
	if got, err := decodeRequest(asked); err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := decodeResponse(answered, 1); err != nil || !slices.Equal(got, answer) {
		t.Errorf("%+v, %v", got, err)
	}
	_, short := decodeRequest(asked[:len(asked)-1])
	_, torn := decodeResponse(answered[:len(answered)-1], 1)
	if _, other := decodeResponse(answered, 2); short == nil || torn == nil || other == nil {
		t.Error(short, torn, other)
	}
}

func TestCopyingWaitsForLocalReplication(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		const batchBytes, batches = 1 << 20, 100
		both := []model.NodeID{1, 2} // node 2 never fetches
		n.apply(&meta.ReplicasChangeRecord{Topic: topicID, Replicas: both}, &meta.PartitionChangeRecord{Topic: topicID, ISR: both})
		n.change(func() { n.log.add(slices.Repeat([]string{strings.Repeat("x", batchBytes)}, batches)...) })
		pass(10 * time.Second)
		state := n.state()
		if ahead := (state.End - state.HighWatermark) * batchBytes; ahead == 0 || ahead > 2*(commitWindow+responseBytesMax) ||
			state.Error != errUncommitted.Error() {
			t.Errorf("%+v", state)
		}
		n.apply(&meta.PartitionChangeRecord{Topic: topicID, ISR: both[:1]}, &meta.ReplicasChangeRecord{Topic: topicID, Replicas: both[:1]})
		pass(10 * time.Second)
		n.wantCopy()
	})
}
