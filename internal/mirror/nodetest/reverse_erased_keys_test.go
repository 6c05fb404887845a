package nodetest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// promotedTable returns sites whose topic "users" has the keys a, b and c. Only west compacts it, and does so at once.
func promotedTable(t *testing.T) *reversal {
	t.Parallel()
	s := &reversal{T: t, ctx: brokertest.Context(t), east: brokertest.Start(t, t.TempDir()), west: brokertest.Start(t, t.TempDir(), "log.cleaner.backoff.ms=10")}
	s.east.Client().CreateTopic("users", 1, 1, "cleanup.policy=compact")
	s.setKeys(s.east.Client(), "a=1", "b=1", "c=1")
	s.west.Mirror("m", s.east, model.MirrorSpec{Settings: map[string]string{
		"delete.retention.ms": "1", "segment.ms": "1", "min.cleanable.dirty.ratio": "0",
	}})
	s.promoteFenced("users")
	return s
}

// setKeys writes records, given as key=value, or as key for a tombstone.
func (s *reversal) setKeys(c *testclient.Client, pairs ...string) {
	for _, pair := range pairs {
		key, value, hasValue := strings.Cut(pair, "=")
		r := &kgo.Record{Topic: "users", Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		c.Send(r)
	}
}

// table returns the offset and value of each key's last record. A tombstone's value is empty.
func (s *reversal) table(b *brokertest.Broker) (values map[string]string, offsets map[string]int64) {
	c, err := client.New(client.Options{Servers: []string{b.Addr}})
	require.NoError(s, err)
	defer c.Close()
	ends, err := c.ListEndOffsets(s.ctx, "users")
	require.NoError(s, err)
	values, offsets = map[string]string{}, map[string]int64{}
	reader := scan.Reader{Cluster: c, RetryTimeout: time.Minute}
	require.NoError(s, reader.Read(s.ctx, []scan.Range{{Topic: "users", To: ends["users"][0].Offset}}, scan.Visitor{
		Record: func(_ *kgo.FetchPartition, r *kgo.Record) error {
			values[string(r.Key)], offsets[string(r.Key)] = string(r.Value), r.Offset
			return nil
		},
	}))
	return values, offsets
}

// erase deletes a key at west, and writes the key z until the tombstone is gone.
func (s *reversal) erase(key string) {
	producer := s.west.Client(kgo.ProducerLinger(0))
	s.setKeys(producer, key)
	require.Until(s, "the tombstone is compacted", func() bool {
		s.setKeys(producer, "z=1")
		values, _ := s.table(s.west)
		_, exists := values[key]
		return !exists
	})
}

func TestAnErasedKeyGetsATombstoneInItsGap(t *testing.T) {
	s := promotedTable(t)
	s.setKeys(s.west.Client(), "b=2")
	s.erase("a")
	plan, result, err := s.copyBack(reverse.Options{})
	require.NoError(t, err)
	values, offsets := s.table(s.east)
	_, want := s.table(s.west)
	if fmt.Sprint(values) != "map[a: b:2 c:1 z:1]" || offsets["z"] != want["z"] || plan.Copy.Topics[0].Tombstones != 1 || !result.Topics[0].SameOffsets {
		t.Errorf("%v at %v, want offsets %v; %+v", values, offsets, want, plan.Copy)
	}
}

func TestAKeyThatIsErasedAfterThePlanStaysErased(t *testing.T) {
	s := promotedTable(t)
	r, err := reverse.Prepare(s.ctx, reverse.Options{Mirror: "m", Copy: true, Promoted: client.Options{Servers: []string{s.west.Addr}, Timeout: time.Minute}})
	require.NoError(t, err)
	defer r.Close()
	s.erase("c")
	_, err = r.Run(s.ctx)
	require.NoError(t, err)
	if values, _ := s.table(s.east); fmt.Sprint(values) != "map[a:1 b:1 c: z:1]" {
		t.Errorf("%v", values)
	}
}
