package kraft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func expectError(t *testing.T, f files, kind error, text string) {
	t.Helper()
	if _, err := f.read(t); err == nil || kind != nil && !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q and %v", err, text, kind)
	}
}

func TestOnlyAnIncompleteLastWriteIsDropped(t *testing.T) {
	first, second := batchOf(0, 1, version(7)), batchOf(1, 2, newTopic("t"), newPartition("t", 0, ids{1}))
	zeros := make([]byte, 500)
	f := func(end int, torn bool, parts ...[]byte) {
		t.Helper()
		c := files{segmentAt(0): slices.Concat(parts...)}.mustRead(t)
		if int(c.Position.Offset) != end || torn != (len(c.LeftBehind) > 0) {
			t.Errorf("the log ends at %v, and %q is left behind", c.Position, c.LeftBehind)
		}
	}
	f(3, false, first, second, zeros)
	for n := 8; n < len(second); n++ {
		f(1, true, first, second[:n])
		if !allZero(second[n:]) {
			f(1, true, first, second[:n], zeros)
		}
	}
	expectError(t, files{segmentAt(0): slices.Concat(first, second[:70]), segmentAt(1): second}, ErrDamaged, "within a batch")
	expectError(t, files{segmentAt(0): slices.Concat(first, zeros, second)}, ErrDamaged, "more data")
}

// The checksum leaves out a batch's offset, length and epoch. A wrong length must not pass for an incomplete write.
func TestFlippedBitNeverHidesMetadata(t *testing.T) {
	log := slices.Concat(batchOf(0, 1, version(7)), batchOf(1, 1, newTopic("t"), newPartition("t", 0, ids{1})), batchOf(3, 1, rec(20, 0)))
	for bit := range 8 * len(log) {
		flipped := slices.Clone(log)
		flipped[bit/8] ^= 1 << (bit % 8)
		if c, err := (files{segmentAt(0): flipped}).read(t); err == nil && (len(c.Topics) != 1 || c.Position.Offset != 4) {
			t.Errorf("byte %d: read %+v", bit/8, c)
		}
	}
}

func TestLogContinuesTheNewestSnapshot(t *testing.T) {
	snapshot := snapshotOf(version(7), newTopic("t"), newPartition("t", 0, ids{1}))
	elect := change("t", tags{1: 1})
	f := func(want Position, elections int, dir files) {
		t.Helper()
		dir[snapshotAt(10, 3)] = snapshot
		if c := dir.mustRead(t); c.Position != want || int(c.Topics[0].Partitions[0].LeaderEpoch) != elections {
			t.Errorf("read %+v", c)
		}
	}
	unread := []byte("not read")
	f(Position{3, 10}, 0, files{segmentAt(10): nil, snapshotAt(5, 1): unread, snapshotAt(20, 3) + ".part": unread})
	f(Position{4, 12}, 2, files{segmentAt(0): unread, segmentAt(9): append(batchOf(9, 3, elect), batchOf(10, 3, elect)...),
		segmentAt(11): batchOf(11, 4, elect)})
	f(Position{3, 10}, 0, files{segmentAt(9): append(batchOf(9, 2, elect), batchOf(10, 2, elect)...)}) // a fetched snapshot

	expectError(t, files{snapshotAt(10, 3): snapshot, segmentAt(12): nil}, ErrDamaged, "offsets 10 to 11 are missing")
	expectError(t, files{snapshotAt(10, 3): snapshot, segmentAt(10): batchOf(11, 3, elect)}, ErrDamaged, "expected offset 10 of epoch 3")
	expectError(t, files{snapshotAt(10, 3): snapshot}, ErrDamaged, "no segment")
	expectError(t, files{snapshotAt(10, 3): batchOf(0, 0, version(7)), segmentAt(10): nil}, ErrDamaged, "incomplete")
	expectError(t, files{snapshotAt(0, 0): snapshot, segmentAt(0): nil}, nil, "start Kafka once")
}

func TestWhatIsNotUnderstoodIsAnError(t *testing.T) {
	expectError(t, logOf(rec(30, 0)), ErrUnsupported, "type 30")
	expectError(t, logOf(rec(13, 0)), ErrUnsupported, "type 13")
	expectError(t, logOf(rec(5, 3)), ErrUnsupported, "version 3 of PartitionChangeRecord")
	expectError(t, logOf(version(34)), ErrUnsupported, "level 34")
	expectError(t, logOf(version(34), rec(30, 0)), ErrUnsupported, "level 34")
	expectError(t, logOf(version(3)), nil, "kafka-features upgrade")
	expectError(t, logOf(rec(2, 0, "t")), ErrDamaged, "TopicRecord of version 0 is malformed")
	expectError(t, logOf(append(newTopic("t"), 0)), ErrDamaged, "malformed")
	expectError(t, logOf(newTopic("../t")), ErrDamaged, "invalid name")
	expectError(t, logOf(newTopic("t")), ErrDamaged, "t-0 is missing")
	expectError(t, logOf(newTopic("t"), newPartition("t", 1<<30, ids{1})), ErrDamaged, "t-0 is missing")
	expectError(t, logOf(newTopic("t"), newPartition("t", 0, ids{1, 1})), ErrDamaged, "replicas [1 1]")
	expectError(t, logOf(newTopic("t"), newPartition("t", 0, make(ids, 65))), ErrUnsupported, "65 replicas")
	expectError(t, logOf(newTopic("t"), change("t", tags{})), ErrDamaged, "t-0, which does not exist")
	expectError(t, logOf(newPartition("t", 0, ids{1})), ErrDamaged, "does not exist")
	expectError(t, logOf(rec(endType, 0)), ErrDamaged, "out of place")
	expectError(t, logOf(rec(beginType, 0), rec(beginType, 0)), ErrDamaged, "out of place")
}

func TestRecordsBeyondTheLimitAreRefused(t *testing.T) {
	s := newState()
	s.replayedBytes = replayedBytesMax
	if noOp, other := s.replay(rec(noOpType, 0)), s.replay(newTopic("t")); noOp != nil || !errors.Is(other, ErrUnsupported) {
		t.Errorf("got %v and %v", noOp, other)
	}
}

func TestPartitionChangesAsInKafka(t *testing.T) {
	f := func(want string, records ...[]byte) {
		t.Helper()
		c := logOf(slices.Concat([][]byte{newTopic("t"), newPartition("t", 0, ids{1, 2, 3})}, records)...).mustRead(t)
		if got := fmt.Sprint(c.Topics[0].Partitions[0]); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	// Replicas, ISR, ELR, last known ELR, adding, removing, leader, leader epoch, partition epoch.
	f("{[1 2 3] [1 2 3] [] [] [] [] 1 0 1}", change("t", tags{0: nil, 1: -2, 99: "unknown"}))
	f("{[1 2 3] [1 3] [] [] [] [] 1 1 1}", change("t", tags{0: ids{1, 3}, 1: 1}))
	f("{[4 2 3 1] [1 2 3] [] [] [4] [1] 1 0 1}", change("t", tags{2: ids{4, 2, 3, 1}, 3: ids{1}, 4: ids{4}}))
	offline := change("t", tags{0: ids{}, 1: -1, 6: ids{2, 3}, 7: ids{3}})
	f("{[1 2 3] [] [2 3] [3] [] [] -1 1 1}", offline, rec(28, 0, "other"))
	f("{[1 2] [] [2] [] [] [] -1 1 2}", offline, change("t", tags{2: ids{1, 2}}))
	f("{[1 2 3] [] [] [] [] [] -1 1 2}", offline, rec(28, 0, "t"), rec(28, 0, ""))
	f("{[1 2 3] [] [] [] [] [] -1 1 2}", offline, rec(28, 0, ""))

	elect, begin := change("t", tags{1: 2}), rec(beginType, 0)
	f("{[1 2 3] [1 2 3] [] [] [] [] 2 2 2}", begin, elect, rec(endType, 0), elect)
	f("{[1 2 3] [1 2 3] [] [] [] [] 2 1 1}", begin, elect, rec(abortType, 0), elect)
	f("{[1 2 3] [1 2 3] [] [] [] [] 1 0 0}", begin, elect)
}

func TestSettingsOfKafka3AreUpgraded(t *testing.T) {
	c := logOf(newTopic("t"), newPartition("t", 0, ids{1}), setting(2, "t", "segment.bytes", "1000"),
		setting(2, "t", "message.timestamp.difference.max.ms", "5"), setting(2, "t", "message.timestamp.after.max.ms", "7"),
		setting(4, "", "log.message.timestamp.difference.max.ms", "9")).mustRead(t)
	var got []string
	for _, r := range c.Records {
		got = append(got, r.(*meta.ConfigRecord).Name+"="+r.(*meta.ConfigRecord).Value)
	}
	want := []string{"message.timestamp.after.max.ms=7", "message.timestamp.before.max.ms=5", "segment.bytes=1048576",
		"log.message.timestamp.after.max.ms=9", "log.message.timestamp.before.max.ms=9"}
	if !slices.Equal(got, want) || len(c.Refusals) > 0 || len(c.LeftBehind) != 3 {
		t.Errorf("kept %q, refused %q, listed %q", got, c.Refusals, c.LeftBehind)
	}
}

func TestWhatCannotBeKeptIsRefusedOrListed(t *testing.T) {
	const refused, left, kept = "refused", "left", "kept"
	f := func(outcome, text string, records ...[]byte) {
		t.Helper()
		c := logOf(slices.Concat([][]byte{newBroker(1, false), newTopic("t"), newPartition("t", 0, ids{1})}, records)...).mustRead(t)
		imageOf(t, c)
		got := map[string]string{refused: strings.Join(c.Refusals, "\n"), left: strings.Join(c.LeftBehind, "\n")}
		if !strings.Contains(got[outcome], text) || got[refused]+got[left] != got[outcome] || strings.Contains(got[outcome], "hunter2") {
			t.Errorf("got %q, want %s: %s", got, outcome, text)
		}
	}
	f(refused, "topic t: remote.storage.enable", setting(2, "t", "remote.storage.enable", " TRUE"))
	f(kept, "", setting(2, "t", "remote.storage.enable", "false"))
	f(refused, "topic t: segment.bytes", setting(2, "t", "segment.bytes", "x"))
	f(refused, "is above", setting(2, "t", "min.compaction.lag.ms", "9"), setting(2, "t", "max.compaction.lag.ms", "8"))
	f(left, "topic t: message.format.version: Kafka itself", setting(2, "t", "message.format.version", "3.0"))
	f(left, "topic gone: it has settings", setting(2, "gone", "retention.ms", "1"))
	f(left, "broker 1: it has settings", setting(4, "1", "num.io.threads", "1"), rec(1, 0, 1, int64(7)))
	f(left, "defaults: plugin.password: there is no such", setting(4, "", "plugin.password", "hunter2"))
	f(refused, "server.properties", setting(4, "1", "node.id", "hunter2"))
	f(refused, "ssl.keystore.password", setting(4, "", "listener.name.a.ssl.keystore.password", "hunter2"))
	f(refused, "sasl.jaas.config", setting(4, "", "listener.name.a.plain.sasl.jaas.config", "hunter2"))
	f(refused, "group", setting(32, "", "consumer.session.timeout.ms", "50000"))
	f(refused, "resource of type 64", setting(64, "x", "a", "hunter2"))
	f(refused, "ZooKeeper still has", rec(21, 0, int8(1)))
	f(kept, "", rec(21, 0, int8(1)), rec(21, 0, int8(3)))
	f(refused, "broker 2: it last ran with ZooKeeper", newBroker(2, true))
	f(refused, `feature x\x1b`, rec(12, 0, "x\x1b", int16(1)))
	f(kept, "", rec(12, 0, "x", int16(1)), rec(12, 0, "x", int16(0)))
	f(refused, "user u: Too few iterations", rec(11, 0, "u", int8(1), "hunter2", "hunter2", "hunter2", 1))
	f(refused, `connection_creation_rate of ip "a.example"`, rec(14, 0, structs{{"ip", "a.example"}}, "connection_creation_rate", 1.0, false))
	f(kept, "", rec(14, 0, structs{{"user", nil}, {"client-id", "c"}}, "x", 1.0, false),
		rec(14, 0, structs{{"client-id", "c"}, {"user", nil}}, "x", 0.0, true))
	deny := func(id, principal string) []byte {
		return rec(18, 0, idOf(id), int8(2), "t", int8(3), principal, "*", int8(3), int8(2))
	}
	f(refused, "has no type", deny("a", "alice"))
	f(kept, "", deny("a", "User:alice"), deny("b", "User:alice"))
	f(kept, "", rec(10, 0, "User:a", "User:a", structs{}, int64(1), int64(2), int64(3), "expires after its end"))
	f(refused, "differs from a.b", newTopic("a.b"), newPartition("a.b", 0, ids{1}), newTopic("a_b"), newPartition("a_b", 0, ids{1}))
}

// manyTopics returns a log of topics with ten partitions each, and settings that are kept and left behind.
func manyTopics(topics int) files {
	log := batchOf(0, 1, version(versionMax))
	for i := range topics {
		name := fmt.Sprint("t", i)
		records := [][]byte{newTopic(name), setting(2, name, "retention.ms", "1"), setting(2, name, "message.format.version", "3.0")}
		for p := range 10 {
			records = append(records, newPartition(name, p, ids{1, 2, 3}))
		}
		records = append(records, change(name, tags{6: ids{1}}), rec(28, 0, ""))
		log = append(log, batchOf(model.Offset(1+i*len(records)), 1, records...)...)
	}
	return files{segmentAt(0): log}
}

func TestOneLineTellsOfManyTopics(t *testing.T) {
	want := "topic t0, t1, t10, t11, t12 and 15 more: message.format.version: Kafka itself has removed it"
	if c := manyTopics(20).mustRead(t); !slices.Equal(c.LeftBehind, []string{want}) {
		t.Errorf("left behind: %q", c.LeftBehind)
	}
}

func BenchmarkRead100000Partitions(b *testing.B) {
	dir := manyTopics(10_000)
	b.ReportAllocs()
	for b.Loop() {
		dir.mustRead(b)
	}
}
