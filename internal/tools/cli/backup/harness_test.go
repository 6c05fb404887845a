package backup

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// source is a cluster that is backed up.
type source struct {
	t     *testing.T
	ctx   context.Context
	addr  string
	admin *client.Cluster
	login []kgo.Opt // of its clients; nil: anonymous
	// before is called ahead of each request of a backup, one call at a time. It may be nil.
	before func(kmsg.Key)
}

func newSource(t *testing.T, addr string) *source {
	s := &source{t: t, ctx: brokertest.Context(t), addr: addr}
	var err error
	s.admin, err = client.Open(s.ctx, client.Options{Servers: []string{addr}, Timeout: time.Minute})
	s.must(nil, err)
	t.Cleanup(s.admin.Close)
	return s
}

var smallCoordinators = []string{
	"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
	"log.cleaner.backoff.ms=5",
}

func startSource(t *testing.T) *source {
	t.Parallel()
	return newSource(t, brokertest.Start(t, t.TempDir(), smallCoordinators...).Addr)
}

// must does not end the test, since other goroutines call it too.
func (s *source) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Error(err)
	}
}

func (s *source) client(opts ...kgo.Opt) *testclient.Client {
	opts = slices.Concat(s.login, opts)
	return brokertest.Client(s.t, s.addr, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...)
}

// create creates a topic, and waits until the client of the backups sees its partitions.
func (s *source) create(topic string, partitions int32, settings ...string) {
	s.client().CreateTopic(topic, partitions, -1, settings...)
	s.admin.AwaitPartitions(s.ctx, map[string]int32{topic: partitions})
}

// beforeRequest runs do once, before the backup's n-th request with the given API key.
func (s *source) beforeRequest(n int, key kmsg.Key, do func()) {
	earlier := s.before
	s.before = func(k kmsg.Key) {
		if earlier != nil {
			earlier(k)
		}
		if k != key {
			return
		}
		n--
		if n == 0 {
			do()
		}
	}
}

type watchedConn struct {
	net.Conn
	before func(kmsg.Key)
}

func (c watchedConn) Write(request []byte) (int, error) {
	c.before(kmsg.Key(binary.BigEndian.Uint16(request[4:])))
	return c.Conn.Write(request)
}

// saved is what a backup has.
type saved struct {
	values  map[string][]string // by "topic-partition"
	offsets map[string]int64    // by "group topic-partition": how many saved records lie below it
	raw     map[string]int64    // the same as committed
	notes   string
	schemas int
}

func (s *source) save(o Options) (saved, error) {
	var mu sync.Mutex
	before := func(key kmsg.Key) {
		mu.Lock()
		defer mu.Unlock()
		if s.before != nil {
			s.before(key)
		}
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return watchedConn{conn, before}, err
	}
	cluster, err := client.Open(s.ctx, client.Options{Servers: []string{s.addr}, Dial: dial, Timeout: time.Minute})
	if err != nil {
		return saved{}, err
	}
	defer cluster.Close()
	var notes logtest.Buffer
	dir := archive.Dir(s.t.TempDir())
	if _, err := Save(s.ctx, &cli.Env{Err: &notes}, cluster, dir, o); err != nil {
		if _, finished := dir.Manifest(); finished == nil {
			s.t.Error("a backup that has failed can be restored")
		}
		return saved{}, err
	}
	return s.read(dir, notes.String()), nil
}

func (s *source) mustSave(topics ...string) saved {
	s.t.Helper()
	b, err := s.save(Options{Topics: topics, Wait: time.Minute})
	require.NoError(s.t, err)
	return b
}

func (s *source) read(dir archive.Dir, notes string) saved {
	m, err := dir.Manifest()
	s.must(nil, err)
	b := saved{values: map[string][]string{}, offsets: map[string]int64{}, raw: map[string]int64{}, notes: notes}
	if m.Schemas != nil {
		b.schemas = m.Schemas.Versions
	}
	for i, topic := range m.Topics {
		for j, p := range topic.Partitions {
			name := fmt.Sprintf("%s-%d", topic.Name, j)
			for _, c := range p.Commits {
				b.raw[c.Group+" "+name] = c.Offset
			}
			offsets := newOffsetTranslator(p.Commits)
			s.must(nil, dir.Read(i, j, p.Content, func(r record.Record) error {
				offsets.addRecord(int64(r.Offset))
				b.values[name] = append(b.values[name], string(r.Value))
				return nil
			}))
			offsets.finish()
			for _, c := range p.Commits {
				b.offsets[c.Group+" "+name] = c.Offset
			}
		}
	}
	return b
}
