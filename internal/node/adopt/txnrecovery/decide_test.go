package txnrecovery

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// wants expects a decision such as "committed 3", with the marker's epoch, or "" for no marker; " doubt" follows if it has one.
func (k *kafka) wants(want string) {
	k.t.Helper()
	d := k.decide()
	var got []string
	for _, m := range d.Markers {
		got = append(got, fmt.Sprint(m.Outcome(), " ", m.Epoch))
		if m.Producer != 7 || m.CoordinatorEpoch != coordinatorEpoch || m.Offset != k.producer.TxnStartOffset || m.ID != "id" {
			k.t.Errorf("marker %+v", m)
		}
	}
	for range d.Warnings {
		got = append(got, "doubt")
	}
	if strings.Join(got, " ") != want {
		k.t.Errorf("version %d: got %q, want %q; %q", k.version, got, want, d.Warnings)
	}
}

func TestDecisionsInAllVersions(t *testing.T) {
	for _, version := range []int16{0, 2} {
		for _, before := range []int{0, 1, 4, 40} {
			start := func() *kafka { return newKafka(t, version).whole(before) }
			epoch := (before + 1) * int(version) / 2
			committed, aborted := fmt.Sprint("committed ", epoch), fmt.Sprint("aborted ", epoch)

			start().begin("t").write().wants("")
			start().begin("t").write().prepare(true).wants("")
			start().begin("t").write().prepare(false).wants("")
			start().begin("t").write().fence().wants("")
			start().newLeader().begin("t").write().newLeader().write().wants("")
			start().begin("t").write().prepare(true).mark().wants("") // the state is older than the marker

			start().skipped(true).wants(committed)
			start().skipped(false).wants(aborted)
			start().skipped(true).begin("other").wants(committed)
			start().skipped(true).begin("other").prepare(false).complete().wants(committed)
			start().skipped(true).begin("t").wants(committed)
			start().skipped(false).begin("t").wants(aborted)
			start().skipped(true).begin("t").prepare(false).wants(committed)
			start().skipped(false).begin("t").prepare(true).wants(aborted)
			start().skipped(true).begin("t").fence().complete().wants(committed)
			start().newLeader().skipped(true).begin("t").wants(committed)
			start().skipped(true).expire().wants(committed)
			start().skipped(true).compact().wants(committed)
			start().begin("t").write().prepare(true).compact().complete().wants(committed)
			start().skipped(true).expire().compact().wants("doubt")

			// The partition has got a leader again, and the next transaction's records have joined the open ones.
			start().skipped(true).newLeader().begin("t").write().wants(committed + " doubt")
		}
	}
}

// The last record of a transaction does not name its partitions. Without an epoch of its own it may not have had this one.
func TestCompactedTransactionBeforeAnOngoingOne(t *testing.T) {
	newKafka(t, 2).whole(1).skipped(true).compact().begin("t").wants("committed 2")
	newKafka(t, 0).whole(1).skipped(true).compact().begin("t").wants("doubt")
	newKafka(t, 0).whole(2).compact().begin("t").write().wants("")
}

func TestFencedProducerGetsTheBumpedEpoch(t *testing.T) {
	newKafka(t, 0).whole(2).begin("t").write().fence().complete().wants("aborted 1")
	newKafka(t, 0).whole(2).begin("t").write().fence().complete().compact().wants("aborted 1")
	newKafka(t, 0).whole(2).begin("t").write().fence().complete().state(transaction.Empty).begin("t").wants("aborted 1")
}

func TestLastEpochOfAProducerID(t *testing.T) {
	start := func() *kafka {
		k := newKafka(t, 2)
		k.value.ProducerEpoch = math.MaxInt16 - 1
		return k.skipped(true)
	}
	start().wants("committed 32767")
	start().begin("t").wants("committed 32767")
	start().compact().wants("committed 32767")
}

// A producer's epoch may have had transactions of version 0 before its first of version 2.
func TestVersionRisesWithinAnEpoch(t *testing.T) {
	k := newKafka(t, 0).whole(4).skipped(true)
	k.version, k.value.Version = 2, 1
	k.begin("t").prepare(false).wants("committed 0")
}

func TestHangingTransactions(t *testing.T) {
	newKafka(t, 0).whole(2).begin("t").prepare(false).mark().complete().write().wants("aborted 0 doubt") // a late write
	newKafka(t, 0).whole(2).write().wants("doubt")
	newKafka(t, 2).whole(2).write().wants("doubt")
	newKafka(t, 0).begin("other").write().wants("doubt")

	k := newKafka(t, 2).skipped(true)
	for range historyMax {
		k.begin("other").prepare(true).complete()
	}
	if d := k.decide(); len(d.Markers) > 0 || len(d.Warnings) != 1 || !strings.Contains(d.Warnings[0], "abort --topic t --partition 0 --start-offset 0") {
		t.Errorf("%+v", d)
	}
}

// Whatever the clocks say, an ongoing transaction is not ended, and a missing marker is written or reported.
func TestClocksThatDiffer(t *testing.T) {
	for _, clientSkew := range []model.Timestamp{0, -130, -1e9} {
		for _, leaderSkew := range []model.Timestamp{-1e6, -900, -300, -120, -60, -10, 0, 10, 60, 120, 300, 900, 1e6} {
			start := func() *kafka {
				k := newKafka(t, 0)
				k.leaderSkew, k.clientSkew = leaderSkew, clientSkew
				return k.whole(40)
			}
			if d := start().begin("t").write().decide(); len(d.Markers) > 0 {
				t.Errorf("skews %d and %d: an ongoing transaction gets %+v", leaderSkew, clientSkew, d)
			}
			d := start().skipped(true).begin("t").decide()
			if len(d.Markers) == 0 && (len(d.Warnings) == 0 || max(leaderSkew, -leaderSkew) <= 10) {
				t.Errorf("skews %d and %d: a committed transaction gets %+v", leaderSkew, clientSkew, d)
			}
		}
	}
}

func TestMarkersThatAreFarBack(t *testing.T) {
	newKafka(t, 0).whole(4).others(2 * shortScanBytes).skipped(true).begin("t").wants("committed 0")

	// Beyond the search, a record's timestamp confirms the last transaction that began before the last write.
	k := newKafka(t, 0).whole(4).others(longScanBytes + shortScanBytes).begin("t").write()
	k.wants("")
	written := k.now
	k.prepare(true).complete()
	k.now += 2 * clockToleranceMs
	k.begin("t").wants("doubt")
	k.written = written
	k.wants("committed 0")
}

func TestStatesAreBounded(t *testing.T) {
	ids := make(histories)
	for i := range 20_000 {
		ids.of(fmt.Sprint("id-", i)).transactions = []Transaction{{
			Producer: 1e12, State: transaction.CompleteCommit, Started: 1e12, Decided: 1e12, Completed: 1e12 + model.Timestamp(i),
			Partitions: map[string][]int32{"t": {1, 2, 3}},
		}}
	}
	ids.of("ongoing").transactions = []Transaction{{State: transaction.Ongoing}}
	s := ids.newest(statesBytesMax)
	encoded, err := json.Marshal(s)
	require.NoError(t, err)
	has := func(id string) bool { return slices.ContainsFunc(s.IDs, func(h History) bool { return h.ID == id }) }
	if len(encoded) > statesBytesMax || !has("ongoing") || !has("id-19999") || has("id-0") {
		t.Errorf("%d bytes, %d ids", len(encoded), len(s.IDs))
	}
}

// A replica that crashes between two markers ends with the same bytes as one that does not.
func TestAppendMayBeRepeated(t *testing.T) {
	k := newKafka(t, 2).whole(1).skipped(false)
	markers, end := append(k.decide().Markers, Marker{Producer: 9, Commit: true}), model.Offset(len(k.log))
	var files [2][]byte
	for i := range files {
		fsys, logger := vfs.NewMem(), slog.New(slog.DiscardHandler)
		writeLog(t, fsys, "data/t-0", k.log)
		disk := storage.NewDisk(storage.DiskOptions{FS: fsys, Dir: "data", Logger: logger})
		require.NoError(t, disk.ReplayJournal(func() error { return nil }))
		l, _, err := storage.Open(storage.Options{
			FS: fsys, Disk: disk, Dir: "data/t-0", TopicPartition: model.TopicPartition{Topic: "t"}, Logger: logger, Durable: func(model.Offset) {},
		})
		require.NoError(t, err)
		if err := Append(l, 5, markers, end+1); err == nil {
			t.Error("a log that is shorter than Kafka's gets markers")
		}
		require.NoError(t, Append(l, 5, markers[:i], end))
		require.NoError(t, Append(l, 5, markers, end))
		require.NoError(t, Append(l, 5, markers, end))
		if l.EndOffset() != end+2 || len(l.OpenTransactions(nil)) > 0 {
			t.Errorf("ends at %d with %v", l.EndOffset(), l.OpenTransactions(nil))
		}
		require.NoError(t, l.Close())
		require.NoError(t, eachRecord(fsys, "data/t-0", func(b record.Batch, _ record.Record) error {
			files[i] = append(files[i], b...)
			return nil
		}))
	}
	if !bytes.Equal(files[0], files[1]) {
		t.Error("the replicas differ")
	}
}

func TestCheck(t *testing.T) {
	check := func(topic, wantError string, wantLeft int, pairs ...[]byte) {
		t.Helper()
		var batches []record.Batch
		for pair := range slices.Chunk(pairs, 2) {
			batches = append(batches, plainBatch(len(batches), 0, 0, pair[0], pair[1]))
		}
		fsys := vfs.NewMem()
		writeLog(t, fsys, "p", batches)
		left, err := Check(fsys, "p", topic)
		if len(left) != wantLeft || (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
			t.Errorf("%q, %v", left, err)
		}
	}
	classic, id, bad := codec.Key(2, "g"), codec.Key(0, "id"), []byte{0, 99}
	check("t", "", 0, classic, bad)
	check(group.OffsetsTopic, `group "g": value of format 99`, 0, classic, bad)
	check(group.OffsetsTopic, "", 0, classic, bad, classic, nil)
	check(group.OffsetsTopic, "", 0, codec.Key(4, "g"), []byte{0, 0, 1, 0})
	check(group.OffsetsTopic, "", 1, codec.Key(77, "g"), bad, codec.Key(77, "h"), bad)
	check(transaction.StateTopic, `transactional id "id"`, 0, id, bad)
	check(transaction.StateTopic, "", 1, codec.Key(5, "id"), bad)

	v := newKafka(t, 2).begin("t").value
	check(transaction.StateTopic, "", 0, id, bad, id, v.AppendTo(nil))
	v.NextProducerEpoch = 1
	check(transaction.StateTopic, "two-phase", 0, id, v.AppendTo(nil))
}
