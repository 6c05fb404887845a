package nodetest_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// settings returns those of a cluster that writes restore points all the time, and then the given ones.
func settings(more ...string) []string {
	return append([]string{
		"remote.storage.lag.max.ms=60", "log.remote.storage.enable=true", "offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3",
	}, more...)
}

// newLog returns a logger whose lines about restore points and the sweep are shown if the test fails.
func newLog(t *testing.T) (*slog.Logger, *logtest.Buffer) {
	lines := new(logtest.Buffer)
	t.Cleanup(func() {
		for line := range strings.Lines(lines.String()) {
			if t.Failed() && (strings.Contains(line, "estore point") || strings.Contains(line, "sweep")) {
				t.Log(line)
			}
		}
	})
	return lines.Logger(slog.LevelDebug), lines
}

// newest returns the newest point of the store's one cluster, or nil.
func newest(t *testing.T, store objstore.Store) *point.Point {
	t.Helper()
	clusters, err := point.Clusters(t.Context(), store)
	require.NoError(t, err)
	if len(clusters) == 0 {
		return nil
	}
	name, err := clusters[0].At(model.NoTimestamp)
	require.NoError(t, err)
	p, err := point.Read(t.Context(), store, name.Key)
	require.NoError(t, err)
	return p
}

// awaitPoint waits until the newest point is as wanted, and returns it.
func awaitPoint(t *testing.T, store *memstore.Store, what string, wanted func(*point.Point) bool) (p *point.Point) {
	t.Helper()
	require.Eventually(t, func() error {
		if p = newest(t, store.Clone()); p == nil || !wanted(p) {
			return errors.New("there is no restore point " + what)
		}
		return nil
	})
	return p
}

// awaitCut waits for a point that covers a topic's first partition up to an offset.
func awaitCut(t *testing.T, store *memstore.Store, topic string, cut model.Offset) *point.Point {
	t.Helper()
	return awaitPoint(t, store, "that covers "+topic, func(p *point.Point) bool {
		part := partitionOf(p, topic, 0)
		return part != nil && part.Coverage == point.Covered && part.Cut == cut
	})
}

func partitionOf(p *point.Point, topic string, number model.Partition) *point.Partition {
	if t := p.Image.Topics.ByName(topic); t != nil {
		return &p.Partitions[t.ID][number]
	}
	return nil
}

// entry is a record with what its batch says.
type entry struct {
	offset     model.Offset
	key, value []byte
	producer   model.ProducerID
	control    bool
}

// contents returns the records that a point has of each covered partition.
func contents(t *testing.T, store objstore.Store, p *point.Point) map[model.TopicPartition][]entry {
	t.Helper()
	all := make(map[model.TopicPartition][]entry)
	add := func(id model.TopicID, number model.Partition, batches []byte) {
		topic := p.Image.Topics.ByID(id)
		name := model.TopicPartition{Topic: topic.Name, Partition: number}
		for len(batches) > 0 {
			b, rest, err := record.Split(batches)
			require.NoError(t, err)
			records, err := b.Records(record.Limits{})
			require.NoError(t, err)
			for r, ok, err := records.Next(); ok || err != nil; r, ok, err = records.Next() {
				require.NoError(t, err)
				if r.Offset >= topic.StartOf(number) {
					all[name] = append(all[name], entry{r.Offset, bytes.Clone(r.Key), bytes.Clone(r.Value), b.ProducerID(), b.Attributes().Control()})
				}
			}
			records.Close()
			batches = rest
		}
	}
	bucket := tier.New(tier.Options{Store: store, Logger: slog.New(slog.DiscardHandler)})
	for topic := range p.Image.Topics.All() {
		for number := range model.Partition(len(topic.Partitions)) {
			if remote := topic.RemoteOf(number); remote.Exists() {
				for batches, err := range bucket.Batches(t.Context(), remote, remote.Start) {
					require.NoError(t, err)
					add(topic.ID, number, batches)
				}
			}
		}
	}
	require.NoError(t, p.ReadTails(t.Context(), store, nil, func(piece point.Piece) error {
		add(piece.Topic, piece.Partition, piece.Batches)
		return nil
	}))
	return all
}
