package nodetest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// begin writes to orders at east in a new transaction.
func (s *reversal) begin(id string, values ...string) *testclient.Client {
	s.Helper()
	producer := s.east.Client(kgo.TransactionalID(id))
	require.NoError(s, producer.BeginTransaction())
	producer.Write("orders", values...)
	return producer
}

// end ends a transaction, and waits until its marker is the last offset below end.
func (s *reversal) end(producer *testclient.Client, how kgo.TransactionEndTry, end int64) {
	s.Helper()
	require.NoError(s, producer.EndTransaction(s.ctx, how))
	admin := s.east.Client().Admin
	require.Until(s, fmt.Sprint("east ends at ", end), func() bool {
		ends, _ := admin.ListEndOffsets(s.ctx, "orders")
		return ends["orders"][0].Offset == end
	})
}

// failOverAt fails over with all records once west has those below end. That aborts the open transactions.
func (s *reversal) failOverAt(end model.Offset) {
	s.Helper()
	require.Until(s, "the records are copied", func() bool { return s.westTopic("orders").Partitions[0].HighWatermark == end })
	s.runJob(s.west, mirrorjob.Request{Failover: &mirrorjob.Failover{KeepAll: true}})
}

// expectLoss checks an account's entries, and the base offsets of the batches in both of a reversal's files.
func (s *reversal) expectLoss(a loss.Account, r *reverse.Result, entries, batches string) {
	s.Helper()
	var got []string
	for _, e := range a {
		got = append(got, fmt.Sprint(e.Kind, " ", e.Records.From, "-", e.Records.End))
		if e.Committed != nil {
			got[len(got)-1] += fmt.Sprint(" ", *e.Committed)
		}
	}
	if strings.Join(got, ", ") != entries || (len(r.Saved) == 0) != (batches == "") {
		s.Fatalf("account %q, want %q; saved %+v", got, entries, r.Saved)
	}
	for _, saved := range r.Saved {
		for _, path := range slices.DeleteFunc([]string{saved.Path, saved.Copy}, func(path string) bool { return path == "" }) {
			file, err := os.ReadFile(path)
			require.NoError(s, err)
			var offsets []model.Offset
			for b := range rules.Batches(file) {
				offsets = append(offsets, b.BaseOffset())
			}
			if fmt.Sprint(offsets) != batches {
				s.Errorf("%s has the batches %v, want %s", path, offsets, batches)
			}
		}
	}
}

func TestATransactionThatTheFailoverHasAbortedIsNamedAndSaved(t *testing.T) {
	f := func(name, localRetention string, localStart model.Offset) {
		t.Run(name, func(t *testing.T) {
			s := unequal(t, nil, "remote.storage.url=file://"+t.TempDir(), "log.remote.storage.enable=true", "remote.log.copy.interval.ms=1000")
			earlier := s.begin("earlier", "e")
			committed := s.begin("committed", "p")
			s.east.Client().Write("orders", "d")
			s.end(earlier, kgo.TryCommit, 7)
			aborted := s.begin("aborted", "x")
			committed.Write("orders", "q")
			s.failOverAt(9)
			committed.Write("orders", "r")
			s.end(committed, kgo.TryCommit, 11)
			s.end(aborted, kgo.TryAbort, 12)
			s.alter(s.east, "local.retention.ms", localRetention)
			await := func(end, localStart model.Offset) {
				require.Until(t, fmt.Sprint("the store has the offsets below ", end), func() bool {
					remote := s.east.Image().Topics.ByName("orders").RemoteOf(0)
					return remote.End == end && remote.LocalStart == localStart
				})
			}
			await(12, localStart)
			s.west.Client().Write("orders", "w")

			plan, result, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
			require.NoError(t, err)
			s.expectLoss(plan.Account, result, "partition 9-12 1, transaction 4-9 2", "[4 7 8 9 10 11]")
			s.promote(s.east, false)
			s.expect(s.east, "orders", "0a 1b 2c 3e 5d 11w")
			s.alter(s.east, "local.retention.ms", "1")
			await(12, 12)
			s.expect(s.east, "orders", "0a 1b 2c 3e 5d 11w")
		})
	}
	f("on the disk", "-2", 0)
	f("only in the object store", "1", 12)
}

func TestADrillAndAFailoverNameOpenTransactions(t *testing.T) {
	s := beforePromotion(t)
	s.end(s.begin("ended", "x"), kgo.TryAbort, 5)
	s.begin("open", "y", "z")
	admin := brokertest.Mirrors(t, s.west.Addr)
	check := func(a loss.Account) error {
		a = slices.DeleteFunc(a, func(e loss.Entry) bool { return e.Kind != loss.KindTransaction })
		if len(a) != 1 || !a[0].Expected || !strings.HasSuffix(a[0].Detail(), "(offsets 5 to 6)") {
			return fmt.Errorf("the account has %+v", a)
		}
		return nil
	}
	require.Eventually(t, func() error { // until a checkpoint has the records
		r, err := mirrors.Result[mirrorjob.DrillResult](s.ctx, admin, mirrorjob.Request{Mirror: "m", Drill: &mirrorjob.Drill{DryRun: true}})
		if err != nil {
			return err
		}
		return check(r.Account)
	})
	r, err := mirrors.Result[mirrorjob.FailoverResult](s.ctx, admin, mirrorjob.Request{Mirror: "m", Failover: &mirrorjob.Failover{}})
	require.NoError(t, err)
	require.NoError(t, check(r.Account))
}

func TestMarkersAndAbortedRecordsAreNoLoss(t *testing.T) {
	s := beforePromotion(t)
	producer := s.begin("t", "x")
	s.failOverAt(4)
	producer.Write("orders", "y")
	s.end(producer, kgo.TryAbort, 6)
	plan, result, err := s.reverse(s.west, reverse.Options{Save: os.DevNull, SaveByDefault: true})
	require.NoError(t, err)
	s.expectLoss(plan.Account, result, "", "[3 4 5]")
}

func TestALaterReversalOverwritesNoFile(t *testing.T) {
	s, dir, files := promoted(t, false), t.TempDir(), map[string]string{}
	for _, stray := range []string{"first", "second", "third"} {
		s.east.Client().Write("orders", stray)
		_, result, err := s.reverse(s.west, reverse.Options{Save: dir})
		require.NoError(t, err)
		files[result.Saved[0].Path], files[result.Saved[0].Copy] = stray, stray
		s.promote(s.east, false)
		s.east, s.west = s.west, s.east
	}
	for path, stray := range files {
		if file, err := os.ReadFile(path); err != nil || !strings.Contains(string(file), stray) || len(files) != 6 {
			t.Errorf("%s of %d files lacks %s: %v", path, len(files), stray, err)
		}
	}
}

func TestADefaultDirectoryDoesNotStandInForTheLeader(t *testing.T) {
	s := promoted(t, false)
	s.east.Client().Write("orders", "stray")
	require.NoError(t, os.WriteFile(filepath.Join(s.east.Dir, fetch.SavedDir), nil, 0o600))
	o := reverse.Options{Save: t.TempDir(), SaveByDefault: true}
	if _, _, err := s.reverse(s.west, o); err == nil || !strings.Contains(err.Error(), "--save") {
		t.Fatal(err)
	}
	s.expect(s.east, "orders", "0a 1b 2c 3stray")
	o.SaveByDefault = false
	plan, result, err := s.reverse(s.west, o)
	require.NoError(t, err)
	s.expectLoss(plan.Account, result, "partition 3-4 1", "[3]")
}

func TestALogThatIsCompactedBeyondTheCommonPointIsSavedAndCopiedAnew(t *testing.T) {
	s := beforePromotion(t, "log.cleaner.backoff.ms=10")
	s.addTopic("table", "cleanup.policy=compact", "segment.ms=10", "min.cleanable.dirty.ratio=0.001")
	set := func(value string) {
		s.east.Client().Send(&kgo.Record{Topic: "table", Key: []byte("k"), Value: []byte(value)})
	}
	set("v")
	s.promote(s.west, false)
	set("stray")
	s.compactAway(s.east, "table", 0)
	plan, result, err := s.reverse(s.west, reverse.Options{Accept: loss.Consent{"offset"}})
	require.NoError(t, err)
	if file, err := os.ReadFile(result.Saved[0].Path); err != nil || !strings.Contains(string(file), "stray") || len(plan.Follow.Restarts) != 1 {
		t.Errorf("plan %+v, saved %q: %v", plan.Follow, file, err)
	}
	s.promote(s.east, false)
	s.expect(s.east, "table", "0v")
}

func TestTheOldSidesRetentionIsNoErasure(t *testing.T) {
	f := func(name string, erase bool) {
		t.Run(name, func(t *testing.T) {
			s := unequal(t, map[string]string{"retention.ms": "1"}, "log.retention.ms=-1")
			s.promote(s.west, false)
			s.awaitStart(s.west, 3)
			s.alter(s.west, "retention.ms", "-1")
			_, _, err := s.reverse(s.west, reverse.Options{})
			require.NoError(t, err)
			s.promote(s.east, false)
			if erase {
				s.trimTo(s.west, 2)
			}
			plan, _, err := s.reverse(s.east, reverse.Options{})
			require.NoError(t, err)
			if (len(plan.Account) > 0) != erase || strings.Contains(fmt.Sprint(plan.Account), "below offset 2, which DeleteRecords") != erase {
				t.Errorf("account: %+v", plan.Account)
			}
		})
	}
	f("retention", false)
	f("DeleteRecords", true)
}

func TestARepeatedReversalNamesWhatTheFirstRunHasCut(t *testing.T) {
	f := func(name string, strays ...string) {
		t.Run(name, func(t *testing.T) {
			s := promoted(t, false)
			s.east.Client().Write("orders", strays...)
			s.west.Client().CreateTopic("new", 1, 1)
			// The first run fails after the cut, since it has planned to copy a topic that is gone by then.
			r, err := reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Promoted: client.Options{Servers: []string{s.west.Addr}}, Progress: func(step string, _, _ int64) {
				if step == "Asking the partitions' leaders" && s.east.Image().Mirrors.ByName("m") != nil {
					_, _ = s.west.Client().Admin.DeleteTopic(s.ctx, "new")
				}
			}})
			require.NoError(t, err)
			defer r.Close()
			if _, err := r.Run(s.ctx); err == nil || !strings.Contains(err.Error(), "the old side follows") {
				t.Fatal(err)
			}
			plan, result, err := s.reverse(s.west, reverse.Options{})
			require.NoError(t, err)
			if strings.Count(fmt.Sprint(plan.Account), "an earlier run has cut") != len(strays) || len(plan.Account) != len(strays) || len(result.Saved) != len(strays) {
				t.Fatalf("account %+v, saved %+v", plan.Account, result.Saved)
			}
			for _, saved := range result.Saved {
				if file, err := os.ReadFile(saved.Path); err != nil || !strings.Contains(string(file), "stray") {
					t.Errorf("saved %q: %v", file, err)
				}
			}
		})
	}
	f("a record", "stray")
	f("nothing")
}

func TestACutBeforeAGapIsCountedAndSavedFromWhereNoTransactionIsOpen(t *testing.T) {
	s := unequal(t, nil)
	earlier := s.begin("earlier", "e")
	split := s.begin("split", "p")
	s.end(earlier, kgo.TryCommit, 6)
	s.east.Client().Write("orders", "d")
	s.failOverAt(7)
	s.end(split, kgo.TryCommit, 8)
	s.east.Client().Write("orders", "tail")
	s.alter(s.west, "retention.ms", "1")
	s.awaitStart(s.west, 8)
	s.alter(s.west, "retention.ms", "604800000")
	s.west.Client().Write("orders", "w")

	plan, result, err := s.reverse(s.west, reverse.Options{Save: t.TempDir(), Accept: loss.Consent{"transaction"}})
	require.NoError(t, err)
	s.expectLoss(plan.Account, result, "partition 7-8, partition 3-9 4, transaction 3-7", "[3 4 5 6 7 8]")
	if cut := plan.Follow.Truncations[0]; cut.From != 3 || result.Truncations[0].File == "" {
		t.Errorf("planned %+v, and done %+v", cut, result.Truncations)
	}
	require.Until(t, "east has passed the gap", func() bool {
		return strings.Contains(s.east.Image().Topics.ByName("orders").MirroredOf(0).Notice, "before a gap")
	})
	s.promote(s.east, false)
	s.expect(s.east, "orders", "0a 1b 2c 8w")
}
