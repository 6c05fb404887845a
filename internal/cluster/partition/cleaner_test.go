package partition

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// compacting is a node whose cleaner runs only when the test calls compact. It captures the node's log output.
type compacting struct {
	*node
	logged bytes.Buffer
	now    time.Time
}

func newCompacting(t *testing.T, fs vfs.FS) *compacting {
	c := &compacting{node: newNode(t, fs), now: time.Now()}
	c.set.logger = slog.New(slog.NewTextHandler(&c.logged, &slog.HandlerOptions{Level: slog.LevelInfo}))
	c.startDisk()
	return c
}

// topic makes a compacted topic of one partition. Each record of another hour begins a
// segment.
func (c *compacting) topic(number byte, settings ...string) *Partition {
	c.t.Helper()
	name := fmt.Sprintf("t%d", number)
	c.node.topic(name, number, 1)
	c.configure(name, append([]string{
		"cleanup.policy", "compact", "segment.ms", "3600000", "min.cleanable.dirty.ratio", "0.1",
	}, settings...)...)
	return c.set.Get(model.TopicPartition{Topic: name})
}

func (c *compacting) configure(topic string, settings ...string) {
	c.t.Helper()
	for i := 0; i < len(settings); i += 2 {
		c.apply(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: topic}, Name: settings[i], Value: settings[i+1]})
	}
}

// put appends a record that was written some time ago.
func (c *compacting) put(p *Partition, key, value string, ago time.Duration) {
	c.t.Helper()
	b := record.NewBuilder(record.BuildOptions{Codec: record.CodecGzip})
	b.Append(model.TimestampOf(c.now.Add(-ago)), []byte(key), []byte(value))
	pending, err := p.Append(b.Build(), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch})
	if err == nil {
		err = c.wait(&pending)
	}
	require.NoError(c.t, err)
}

// values are what the log holds of a key.
func (c *compacting) values(p *Partition, key string) string {
	c.t.Helper()
	r, err := p.log().Read(storage.Read{From: p.log().StartOffset(), To: p.log().EndOffset(), MaxBytes: 1 << 20})
	require.NoError(c.t, err)
	var all []string
	for rest := r.Batches; len(rest) > 0; {
		var b record.Batch
		if b, rest, err = record.Split(rest); err != nil {
			c.t.Fatal(err)
		}
		records, err := b.Records(record.Limits{})
		for more := err == nil; more; {
			var found record.Record
			if found, more, err = records.Next(); more && string(found.Key) == key {
				all = append(all, string(found.Value[:min(3, len(found.Value))]))
			}
		}
		require.NoError(c.t, err)
	}
	return strings.Join(all, " ")
}

// wantValues checks the values that the log holds for key k.
func (c *compacting) wantValues(p *Partition, want string) {
	c.t.Helper()
	if got := c.values(p, "k"); got != want {
		c.t.Errorf("the log has %q, want %q", got, want)
	}
}

// compact runs the cleaner until nothing is left to do, with the clock at c.now plus after.
func (c *compacting) compact(after time.Duration) {
	for changed := true; changed; {
		changed, _ = c.set.Cleaner.compactRound(context.Background(), c.now.Add(after))
	}
}

// A log that cannot be compacted is marked as uncleanable and logged once, and the others are still compacted. It is
// retried after a backoff, and when its settings change.
func TestALogThatCannotBeCompactedLeavesOthersAlone(t *testing.T) {
	c := newCompacting(t, vfs.NewMem())
	bad, good := c.topic(1), c.topic(2)
	for i := range 3 {
		c.put(bad, "k", fmt.Sprint(i)+strings.Repeat("0", 100_000), 10*time.Hour)
	}
	c.put(bad, "other", "x", time.Hour)
	c.configure("t1", "max.decompressed.message.bytes", "1000")
	for i := range 3 {
		c.put(good, "k", fmt.Sprint(i), 10*time.Hour)
	}
	c.put(good, "other", "x", time.Hour)

	c.compact(0)
	c.wantValues(good, "2")
	if got := c.values(bad, "k"); got != "000 100 200" || c.set.Cleaner.Uncleanable(bad) == nil || c.set.Cleaner.Uncleanable(good) != nil {
		t.Errorf("the bad log has %q; cannot be compacted: %v and %v", got, c.set.Cleaner.Uncleanable(bad), c.set.Cleaner.Uncleanable(good))
	}
	c.compact(2 * uncleanableBackoffMin)
	c.compact(10 * uncleanableBackoffMax)
	logged := c.logged.String()
	if n := strings.Count(logged, "level=WARN"); n != 1 || !strings.Contains(logged, "max.decompressed.message.bytes") ||
		!strings.Contains(logged, "topic=t1") {
		t.Errorf("logged %d warnings:\n%s", n, logged)
	}

	c.configure("t1", "max.decompressed.message.bytes", "1000000")
	c.compact(10 * uncleanableBackoffMax)
	if got := c.values(bad, "k"); got != "200" || c.set.Cleaner.Uncleanable(bad) != nil {
		t.Errorf("with another limit the log has %q: %v", got, c.set.Cleaner.Uncleanable(bad))
	}
}

// A damaged log is left as it is.
func TestADamagedLogIsNotCompacted(t *testing.T) {
	mem := vfs.NewMem()
	c := newCompacting(t, mem)
	bad, good := c.topic(1), c.topic(2)
	for _, p := range []*Partition{bad, good} {
		for i := range 3 {
			c.put(p, "k", fmt.Sprint(i), 10*time.Hour)
		}
		c.put(p, "other", "x", time.Hour)
	}
	f, err := mem.OpenReadWrite("data/t1-0/00000000000000000000.log")
	require.NoError(t, err)
	if _, err := f.WriteAt([]byte{0xff, 0xff}, 75); err != nil {
		t.Fatal(err)
	}
	size := bad.SizeBytes()
	c.compact(0)
	c.compact(uncleanableBackoffMin)
	if got := c.values(good, "k"); got != "2" || bad.SizeBytes() != size || c.set.Cleaner.Uncleanable(bad) == nil {
		t.Errorf("the good log has %q, the damaged one %d of %d bytes: %v", got, bad.SizeBytes(), size, c.set.Cleaner.Uncleanable(bad))
	}
	if damage := bad.log().Damage(); len(damage) != 1 {
		t.Errorf("damage %+v", damage)
	}
	if n := strings.Count(c.logged.String(), "level=WARN"); n != 1 {
		t.Errorf("logged %d warnings:\n%s", n, c.logged.String())
	}
}

// Goal: what was replaced is gone max.compaction.lag.ms after it was written, whatever
// segment it is in, and however little else is written.
func TestAReplacedRecordIsGoneWhenItsLagIsOver(t *testing.T) {
	const lag = time.Hour
	f := func(name string, ago ...time.Duration) {
		t.Helper()
		t.Run(name, func(t *testing.T) {
			c := newCompacting(t, vfs.NewMem())
			p := c.topic(1, "min.cleanable.dirty.ratio",
				"1.0", "max.compaction.lag.ms", fmt.Sprint(lag.Milliseconds()), "segment.ms", fmt.Sprint((100 * lag).Milliseconds()))
			for i, ago := range ago {
				c.put(p, "k", fmt.Sprint(i), ago)
			}
			all, newest := c.values(p, "k"), fmt.Sprint(len(ago)-1)
			oldest := max(ago[0], ago[1])
			c.compact(lag - oldest - time.Second)
			c.wantValues(p, all)
			c.compact(lag - oldest + time.Second)
			c.wantValues(p, newest)
		})
	}
	f("in the segment that is written", 40*time.Minute, 10*time.Minute)
	f("the later one is dated earlier", 10*time.Minute, 40*time.Minute)
	f("with a newer one behind it", 50*time.Minute, 40*time.Minute, time.Minute)
}

// The lag also holds for a record that was compacted just before it was replaced.
func TestARecordIsGoneThatIsReplacedWhenItsLagIsOver(t *testing.T) {
	c := newCompacting(t, vfs.NewMem())
	p := c.topic(1, "min.cleanable.dirty.ratio", "1.0", "max.compaction.lag.ms", "3600000")
	c.put(p, "k", "old", 65*time.Minute)
	c.compact(0)
	c.put(p, "k", "new", 10*time.Minute)
	c.compact(time.Minute)
	c.wantValues(p, "new")
	c.put(p, "k", "next", 0) // more than the lag after the first: a segment of its own age
	c.compact(2 * time.Minute)
	c.wantValues(p, "new nex")
}

// min.cleanable.dirty.ratio is a share that has to be exceeded: nothing exceeds 1.0.
func TestARatioOfOneCompactsNothing(t *testing.T) {
	c := newCompacting(t, vfs.NewMem())
	p := c.topic(1, "min.cleanable.dirty.ratio", "1.0")
	c.put(p, "k", "old", 10*time.Hour)
	c.put(p, "k", "new", 10*time.Hour)
	c.put(p, "other", "x", time.Hour)
	c.compact(0)
	c.wantValues(p, "old new")
	c.configure("t1", "min.cleanable.dirty.ratio", "0.99")
	c.compact(0)
	c.wantValues(p, "new")
}
