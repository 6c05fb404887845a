package backup

import (
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// table is a compacted topic "t". Its cleaner never reaches the last record, so that one has the key "~".
type table struct {
	*source
	producer *testclient.Client
}

func (s *source) newTable(deleteRetention string) table {
	s.create("t", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms="+deleteRetention)
	return table{s, s.client(kgo.DefaultProduceTopic("t"))}
}

// put writes a batch for each value. The key is its first letter; that alone is a tombstone.
func (t table) put(values ...string) {
	for _, v := range values {
		r := kgo.KeyStringRecord(v[:1], v)
		if len(v) == 1 {
			r.Value = nil
		}
		t.must(t.producer.ProduceSync(t.ctx, r).First()) // not Send, since the backup's goroutines call this too
	}
}

// awaitRemoval writes on until the cleaner has removed a value, or all tombstones for "".
func (t table) awaitRemoval(value string) {
	for found := true; found && t.ctx.Err() == nil; {
		t.put("~filler")
		ranges, _, err := scan.Selection{Topics: []string{"t"}, To: new(position.End())}.Ranges(t.ctx, t.admin.Client)
		found = false
		t.must(nil, errors.Join(err, (&scan.Reader{Cluster: t.admin, RetryTimeout: time.Minute}).Read(t.ctx, ranges, scan.Visitor{
			Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
				found = found || string(r.Value) == value
				return nil
			},
		})))
	}
}

// large is a value that fills a fetch.
func large(key string) string {
	value := make([]byte, 600<<10)
	rand.Read(value)
	return key + string(value)
}

func TestCompactionTakesNoKeyFromABackup(t *testing.T) {
	s := startSource(t)
	table := s.newTable("3600000")
	table.put("a1")
	replace := func(old, value string) func() {
		return func() {
			table.put(value)
			table.awaitRemoval(old)
		}
	}
	s.beforeRequest(1, kmsg.Fetch, replace("a1", "a2"))
	s.beforeRequest(1, kmsg.ListGroups, func() { table.put("b1") }) // below the cut
	s.beforeRequest(1, kmsg.ListTransactions, replace("b1", "b2"))  // above it
	if got := s.mustSave().values["t-0"]; !slices.Contains(got, "a2") || !slices.Contains(got, "b2") {
		t.Errorf("the backup has %q", got)
	}
}

func TestCompactionAfterTheCutIsFoundHasItChosenAgain(t *testing.T) {
	s := startSource(t)
	table := s.newTable("3600000")
	s.beforeRequest(1, kmsg.ListGroups, func() { table.put("a1", "b1") })
	s.beforeRequest(2, kmsg.Fetch, func() { // the first fetch belongs to the search for the cut
		table.put("b2")
		table.awaitRemoval("b1")
	})
	got := slices.DeleteFunc(s.mustSave().values["t-0"], func(v string) bool { return v[0] == '~' })
	if !slices.Equal(got, []string{"a1", "b2"}) {
		t.Errorf("the backup has %q", got)
	}
}

func TestAnExpiredTombstoneLeavesNoKeyInABackup(t *testing.T) {
	s := startSource(t)
	table := s.newTable("1")
	table.put("a1", large("b"), "c1")
	s.beforeRequest(2, kmsg.Fetch, func() {
		table.put("a")
		table.awaitRemoval("")
	})
	if got := s.mustSave().values["t-0"]; slices.Contains(got, "a1") || !slices.Contains(got, "c1") {
		t.Errorf("the backup has %.9q", got)
	}
}

func TestDeletionLeavesNoHoleInABackup(t *testing.T) {
	s := startSource(t)
	s.create("t", 1)
	table{s, s.client(kgo.DefaultProduceTopic("t"))}.put("a0", large("b"), "c2", "d3")
	s.beforeRequest(2, kmsg.Fetch, func() { s.must(s.admin.DeleteRecords(s.ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 3}}})) })
	b := s.mustSave()
	if !slices.Equal(b.values["t-0"], []string{"d3"}) || !strings.Contains(b.notes, "Offsets 0 to 2 of t-0 were deleted") {
		t.Errorf("the backup has %.9q, and says %q", b.values["t-0"], b.notes)
	}
}
