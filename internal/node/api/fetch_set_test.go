package api

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

// partitionView is what a consumer knows of a partition.
type partitionView struct {
	next, highWatermark, start int64
	code                       int16
}

// sessionClient consumes the topic b in a fetch session.
type sessionClient struct {
	handler   *Handler
	conn      *server.ConnInfo
	id, epoch int32
	wait      time.Duration
	bytesMax  int32
	view      map[int32]partitionView
	// moved and forgotten are the partitions that the next request names.
	moved, forgotten []int32
}

func newSessionClient(h *Handler, partitions ...int32) *sessionClient {
	c := &sessionClient{handler: h, conn: &server.ConnInfo{}, bytesMax: 1 << 20, view: map[int32]partitionView{}}
	for _, p := range partitions {
		c.seek(p, 0)
	}
	return c
}

func (c *sessionClient) seek(p int32, offset int64) {
	v := c.view[p]
	v.next = offset
	c.view[p], c.moved = v, append(c.moved, p)
}

func (c *sessionClient) forget(p int32) {
	delete(c.view, p)
	c.forgotten = append(c.forgotten, p)
}

// withoutSession returns a client at the same offsets that asks for everything.
func (c *sessionClient) withoutSession() *sessionClient {
	full := newSessionClient(c.handler)
	full.conn, full.epoch = c.conn, finalSessionEpoch
	for p, v := range c.view {
		full.seek(p, v.next)
	}
	return full
}

func (c *sessionClient) request() *kmsg.FetchRequest {
	r := fetchOf(c.bytesMax)
	r.SessionID, r.SessionEpoch, r.MaxWaitMillis = c.id, c.epoch, int32(c.wait.Milliseconds())
	asked := r.Topics[0].Partitions[0]
	r.Topics[0].Partitions = nil
	for _, p := range c.moved {
		if v, ok := c.view[p]; ok {
			asked.Partition, asked.FetchOffset = p, v.next
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, asked)
		}
	}
	r.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: "b", Partitions: c.forgotten}}
	c.moved, c.forgotten = nil, nil
	return r
}

// fetch fetches once, and returns the number of records.
func (c *sessionClient) fetch(t testing.TB) (records int64) {
	t.Helper()
	client := newRepeatedRequest(c.handler, c.request())
	client.fresh.Conn = c.conn
	client.ask(t)
	resp := kmsg.NewPtrFetchResponse()
	resp.SetVersion(client.request.Version)
	const header = 5 // correlation id, and no tags
	require.NoError(t, resp.ReadFrom(client.request.WithInserts(client.answer)[header:]))
	require.NoError(t, kerr.ErrorForCode(resp.ErrorCode))
	if resp.SessionID != noSession {
		c.id, c.epoch = resp.SessionID, c.epoch+1
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			from := c.view[p.Partition].next
			c.view[p.Partition] = partitionView{next: from, highWatermark: p.HighWatermark, start: p.LogStartOffset, code: p.ErrorCode}
			for rest := p.RecordBatches; len(rest) > 0; records++ {
				batch, after, err := record.Split(rest)
				require.NoError(t, err)
				c.seek(p.Partition, int64(batch.NextOffset()))
				rest = after
			}
		}
	}
	return records
}

// switchedLease is a lease that a test ends and renews.
type switchedLease struct{ lost atomic.Bool }

func (l *switchedLease) Serving() bool                                    { return !l.lost.Load() }
func (l *switchedLease) Accepting(time.Time) bool                         { return true }
func (l *switchedLease) Await(context.Context, func() time.Time) bool     { return true }
func (l *switchedLease) Backs(model.NodeID, replica.Leadership) time.Time { return time.Time{} }
func (l *switchedLease) Alone() bool                                      { return false }

// A session reads only some of its partitions. Whatever happens between its fetches, it must know what a fetch of all
// partitions without a session is told, and count as much in the metrics.
func TestFetchSessionLearnsWhatAFullFetchDoes(t *testing.T) {
	const partitions = 6
	lease := new(switchedLease)
	h := handlerWith(t, vfs.NewMem(), partitions, lease)
	image := h.Image()
	h.Image = func() *meta.Image { return image }
	h.CatchUp = func(context.Context) *meta.Image { return image }
	apply := func(records ...meta.Record) {
		next, delta, err := image.Apply(records, image.Index+1)
		require.NoError(t, err)
		h.Partitions.(*partition.Set).Apply(delta, next)
		image = next
	}
	apply(&meta.VersionRecord{Version: meta.Newest})
	admin, stranger := &server.ConnInfo{}, &server.ConnInfo{Principal: model.AnonymousPrincipal()}
	h.Authorizer = acl.NewAuthorizer(acl.Config{SuperUsers: []model.Principal{admin.Principal}})
	c := newSessionClient(h, firstPartitions(partitions+1)...) // the last does not exist
	random := rand.New(rand.NewPCG(1, 2))
	for step := range 2000 {
		p := random.Int32N(partitions)
		lease.lost.Store(false)
		c.conn = admin
		switch random.IntN(16) {
		case 0:
			c.forget(p)
		case 1, 2, 3:
			c.seek(p, max(c.view[p].highWatermark+1-random.Int64N(4), 0))
		case 4:
			lease.lost.Store(true)
		case 5:
			c.conn = stranger
		case 6:
			end := h.Partitions.Get(topicPartition("b", p)).Offsets().HighWatermark
			if topic := image.Topics.ByName("b"); end > topic.StartOf(model.Partition(p)) {
				apply(&meta.LogStartRecord{Topic: topic.ID, Index: model.Partition(p), Start: end})
			}
		case 7:
			apply(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "b"}, Name: "retention.ms", Value: "-1"})
		default:
			newRepeatedRequest(h, produceTo(p)).ask(t)
		}
		full := c.withoutSession()
		counted := func(c *sessionClient) (records, requests int64) {
			before := h.Stats().AllTopics.FetchRequests
			records = c.fetch(t)
			return records, h.Stats().AllTopics.FetchRequests - before
		}
		wantRecords, wantRequests := counted(full)
		records, requests := counted(c)
		if records != wantRecords || requests != wantRequests || !maps.Equal(c.view, full.view) {
			t.Fatalf("step %d: %d records, %d requests and %v, want %d, %d and %v",
				step, records, requests, c.view, wantRecords, wantRequests, full.view)
		}
	}
}

// A topic's right can be taken away without any change to its partitions.
func TestFetchSessionNoticesChangedRights(t *testing.T) {
	h := handlerWith(t, vfs.NewMem(), 2, nil)
	c := newSessionClient(h, 0, 1)
	c.fetch(t)
	h.Authorizer = acl.NewAuthorizer(acl.Config{})
	secured, _, err := h.Image().Apply([]meta.Record{&meta.VersionRecord{Version: meta.Newest}}, h.Image().Index+1)
	require.NoError(t, err)
	h.Image = func() *meta.Image { return secured }
	c.fetch(t)
	if c.view[0].code != kerr.TopicAuthorizationFailed.Code || c.view[1] != c.view[0] {
		t.Errorf("a consumer without rights is told %v", c.view)
	}
}

// Partitions take turns if a response has room for one batch, and those that are caught up are not read any more.
func TestFetchSessionReadsOnlyPartitionsWithNews(t *testing.T) {
	h := handlerWith(t, vfs.NewMem(), 8, nil)
	c := newSessionClient(h, firstPartitions(8)...)
	c.bytesMax = 1
	c.fetch(t)
	newRepeatedRequest(h, produceTo(5, 2, 5, 2)).ask(t)
	var turns []int32
	for c.fetch(t) > 0 {
		turns = append(turns, c.moved...)
		if due := len(h.sessions.mu.byID[c.id].partitions.active); due > 2 {
			t.Errorf("%d partitions are active, and two have records", due)
		}
	}
	if due := len(h.sessions.mu.byID[c.id].partitions.active); due > 0 || !slices.Equal(turns, []int32{2, 5, 2, 5}) {
		t.Errorf("records came from %v, and %d partitions are still active", turns, due)
	}
}

// No record is missed that arrives while fetches read, wait or answer. A missed one would let the fake clock advance.
func TestWaitingFetchesAreWokenByEveryRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, each = 4, 100
		h := handlerWith(t, vfs.NewMem(), partitions, nil)
		began := time.Now()
		var all sync.WaitGroup
		for _, epoch := range []int32{firstSessionEpoch, finalSessionEpoch} {
			all.Go(func() {
				c := newSessionClient(h, firstPartitions(partitions)...)
				for got := int64(0); got < partitions*each && time.Since(began) < time.Minute; got += c.fetch(t) {
					if epoch == finalSessionEpoch {
						c = c.withoutSession()
					}
					c.wait = time.Minute
				}
			})
		}
		for p := range int32(partitions) {
			all.Go(func() {
				producer := newRepeatedRequest(h, produceTo(p))
				for range each {
					producer.ask(t)
				}
			})
		}
		all.Wait()
		if took := time.Since(began); took >= time.Minute {
			t.Errorf("a fetch has waited for its timeout: %v", took)
		}
	})
}

// A client may go on with its session on a new connection while its last fetch still waits. Both get the records.
func TestFetchSessionGoesOnBesideAWaitingFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := handlerWith(t, vfs.NewMem(), 2, nil)
		old := newSessionClient(h, 0, 1)
		old.fetch(t)
		old.wait = time.Minute
		next := *old
		next.epoch, next.view = old.epoch+1, maps.Clone(old.view)
		var waiting sync.WaitGroup
		for _, c := range []*sessionClient{old, &next} {
			waiting.Go(func() {
				if got := c.fetch(t); got != 1 {
					t.Errorf("the fetch before epoch %d has %d records", c.epoch, got)
				}
			})
			synctest.Wait()
		}
		newRepeatedRequest(h, produceTo(1)).ask(t)
		waiting.Wait()
		newRepeatedRequest(h, produceTo(0)).ask(t)
		if got := next.fetch(t); got != 1 || next.view[0].next != 1 {
			t.Errorf("the session goes on with %d records, at %v", got, next.view)
		}
	})
}
