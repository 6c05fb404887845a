package fetch

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

const (
	// idleTimeout limits connecting, sending a request, and the wait for the next bytes of a response.
	idleTimeout = 15 * time.Second
	// ReadBytes is the most that a read of one partition asks for, outside of the fetch sessions.
	ReadBytes = 4 << 20
	// A buffer of size class n has a capacity of 2^n bytes.
	bufferClassMin = 16
	bufferClassMax = 28
	// bufferedBytesMax limits the memory that a node uses for Fetch responses. It therefore also limits the size of a
	// batch that can be mirrored.
	bufferedBytesMax = 1 << bufferClassMax
)

var (
	errUnsupported  = errors.New("the source does not support the request")
	errOtherCluster = errors.New("it belongs to the cluster")
	errWithheld     = errors.New("the partition is missing from the Fetch response; a quota may be exceeded")
)

// conn is a connection to a source broker, with at most one request in flight. It is not safe for concurrent use. It is
// closed when the context that was passed to dial ends.
type conn struct {
	net           net.Conn
	in            *bufio.Reader
	limiter       *rateLimiter
	format        *kmsg.RequestFormatter
	out           []byte
	correlationID int32
	// versions has the versions that the broker supports, by API key.
	versions map[int16]kmsg.ApiVersionsResponseApiKey
	// expires is when to reconnect, shortly before the SASL session expires (KIP-368). It is zero if the session has no
	// lifetime.
	expires time.Time
	// throttledUntil is the end of the pause that the source's quota demands (KIP-219).
	throttledUntil    time.Time
	stopCloseOnCancel func() bool
}

// dial connects to a broker, requests its API versions, and authenticates.
func (m *manager) dial(ctx context.Context, address string) (*conn, error) {
	o, open := m.options, m.options.Dial
	if open == nil {
		open = new(net.Dialer).DialContext
		if o.TLS != nil {
			open = (&tls.Dialer{Config: o.TLS}).DialContext
		}
	}
	opening, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	n, err := open(opening, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := &conn{
		net: n, limiter: m.limiter,
		stopCloseOnCancel: context.AfterFunc(ctx, func() { n.Close() }),
		format:            kmsg.NewRequestFormatter(kmsg.FormatterClientID(cmp.Or(o.ID, "chronik-mirror"))),
	}
	c.in = bufio.NewReader(c)
	if err = c.requestVersions(); err == nil && o.SASL != nil {
		if err = c.login(opening, o.SASL, address); err != nil {
			err = fmt.Errorf("log in with %s: %w", o.SASL.Name(), err)
		}
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// usable reports whether there is a connection, and its SASL session is not about to end.
func (c *conn) usable() bool { return c != nil && (c.expires.IsZero() || time.Now().Before(c.expires)) }

func (c *conn) throttle(millis int32) {
	c.throttledUntil = time.Now().Add(min(time.Duration(millis)*time.Millisecond, throttleMax))
}

// close may be called for nil, and more than once.
func (c *conn) close() {
	if c != nil {
		c.stopCloseOnCancel()
		c.net.Close()
	}
}

// Read fails when no byte arrives for idleTimeout. Unlike a deadline for the whole response, that lets a large response arrive
// over a slow network.
func (c *conn) Read(p []byte) (int, error) {
	if err := c.net.SetReadDeadline(time.Now().Add(idleTimeout)); err != nil {
		return 0, err
	}
	return c.net.Read(p)
}

func (c *conn) requestVersions() error {
	c.versions = map[int16]kmsg.ApiVersionsResponseApiKey{kmsg.ApiVersions.Int16(): {}}
	r, err := roundTrip[*kmsg.ApiVersionsResponse](c, kmsg.NewPtrApiVersionsRequest(), 0, 0)
	if err != nil {
		return err
	}
	for _, k := range r.ApiKeys {
		c.versions[k.ApiKey] = k
	}
	return kerr.ErrorForCode(r.ErrorCode)
}

// login runs the SASL exchange, and sets c.expires to 90 % of the session's lifetime.
func (c *conn) login(ctx context.Context, mechanism sasl.Mechanism, address string) error {
	handshake, err := roundTrip[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Mechanism: mechanism.Name()}, 1, 1)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(handshake.ErrorCode); err != nil {
		return err
	}
	session, message, err := mechanism.Authenticate(ctx, address)
	for finished := false; err == nil && (!finished || len(message) > 0); { // a mechanism may finish with a last message to send
		var r *kmsg.SASLAuthenticateResponse
		if r, err = roundTrip[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}, 0, 2); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return err
		}
		if ms := r.SessionLifetimeMillis; ms > 0 {
			c.expires = time.Now().Add(time.Duration(min(ms, 1<<36)) * time.Millisecond / 10 * 9)
		}
		message = nil
		if !finished {
			finished, message, err = session.Challenge(r.SASLAuthBytes)
		}
	}
	return err
}

// version returns the highest version of an API in [first, last] that the broker supports.
func (c *conn) version(key kmsg.Key, first, last int16) (int16, error) {
	has, ok := c.versions[key.Int16()]
	if !ok || has.MaxVersion < first || has.MinVersion > last {
		return 0, fmt.Errorf("%w %s in a version from %d to %d", errUnsupported, key.Name(), first, last)
	}
	return min(has.MaxVersion, last), nil
}

// roundTrip sends a request in a version from first to last, and returns its response.
func roundTrip[R kmsg.Response](c *conn, request kmsg.Request, first, last int16) (none R, _ error) {
	version, err := c.version(kmsg.Key(request.Key()), first, last)
	if err != nil {
		return none, err
	}
	request.SetVersion(version)
	if err := c.send(request); err != nil {
		return none, err
	}
	response := request.ResponseKind()
	return response.(R), c.receive(response, func(size int) ([]byte, error) { return make([]byte, size), nil })
}

func (c *conn) send(request kmsg.Request) error {
	c.correlationID++
	c.out = c.format.AppendRequest(c.out[:0], request, c.correlationID)
	if err := c.net.SetWriteDeadline(time.Now().Add(idleTimeout)); err != nil {
		return err
	}
	_, err := c.net.Write(c.out)
	return err
}

// receive reads a response into the buffer that is provided for its size. The decoded response points into the buffer.
func (c *conn) receive(response kmsg.Response, provide func(size int) ([]byte, error)) error {
	var prefix [4]byte
	if _, err := io.ReadFull(c.in, prefix[:]); err != nil {
		return fmt.Errorf("read a response: %w", err)
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if size < 4 || size > bufferedBytesMax {
		return fmt.Errorf("a response has %d bytes, and the limit is %d; check security.protocol", size, bufferedBytesMax)
	}
	frame, err := provide(int(size))
	if err != nil {
		return err
	}
	if _, err := io.ReadFull(c.in, frame); err != nil {
		return err
	}
	r := kbin.Reader{Src: frame}
	if id := r.Int32(); id != c.correlationID {
		return fmt.Errorf("the response to request %d has the id %d", c.correlationID, id)
	}
	if response.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := response.ReadFrom(r.Src); err != nil {
		return fmt.Errorf("decode the response to %s: %w", kmsg.NameForKey(response.Key()), err)
	}
	return nil
}

// metadata requests the metadata of topics. Unless cluster is "", it fails if the broker reports another cluster id.
func (c *conn) metadata(cluster string, topics []string) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = make([]kmsg.MetadataRequestTopic, len(topics)) // nil would ask for all
	for i := range topics {
		request.Topics[i].Topic = &topics[i]
	}
	r, err := roundTrip[*kmsg.MetadataResponse](c, request, 4, 12) // versions below 4 may auto-create topics
	if err == nil && cluster != "" && r.ClusterID != nil && *r.ClusterID != "" && *r.ClusterID != cluster {
		return nil, fmt.Errorf("%w %q, and the mirror's source is %q", errOtherCluster, *r.ClusterID, cluster)
	}
	return r, err
}

// ReadLocal returns the batches from an offset on of a log that this node leads in an epoch.
func ReadLocal(ctx context.Context, p *partition.Partition, epoch model.LeaderEpoch, from model.Offset, committed bool) (rules.Fetched, error) {
	r := partition.Read{From: from, MaxBytes: ReadBytes, MinOneBatch: true, Epoch: epoch, LastEpoch: model.NoLeaderEpoch}
	if committed {
		r.Isolation = partition.ReadCommitted
	}
	result, err := p.ReadWait(ctx, r)
	if err == nil {
		err = p.CheckLeader(epoch) // a concurrent truncation changes the epoch, and must not count as a difference
	}
	return rules.Fetched{Batches: result.Batches, Aborted: result.Aborted}, err
}

// SingleRequest returns a Fetch request for one partition, without a session.
func SingleRequest(name model.TopicPartition, epoch model.LeaderEpoch, from model.Offset, bytes int32) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = int32(name.Partition)
	p.FetchOffset = int64(from)
	p.CurrentLeaderEpoch = int32(epoch)
	p.PartitionMaxBytes = bytes
	r := kmsg.NewPtrFetchRequest()
	r.MaxBytes = bytes
	r.Topics = []kmsg.FetchRequestTopic{{Topic: name.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

// SingleResponse returns the whole batches in the response to a SingleRequest, in format 2.
func SingleResponse(r *kmsg.FetchResponse) (got rules.Fetched, err error) {
	if r.ErrorCode != 0 || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return got, cmp.Or(kerr.ErrorForCode(r.ErrorCode), errWithheld)
	}
	p := &r.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return got, sourceError(p.ErrorCode)
	}
	got = rules.Fetched{Aborted: client.AbortedIn(p), Bytes: len(p.RecordBatches)}
	got.Log = rules.Bounds{Start: model.Offset(p.LogStartOffset), Stable: model.Offset(p.LastStableOffset), End: model.Offset(p.HighWatermark)}
	got.Batches, err = record.UpgradeFetched(p.RecordBatches, record.Limits{})
	return got, err
}

// read fetches from an offset on at once, and charges the mirror's rate. No Fetch request may be in flight.
func (c *conn) read(name model.TopicPartition, epoch model.LeaderEpoch, from model.Offset, bytes int32) (rules.Fetched, error) {
	r, err := roundTrip[*kmsg.FetchResponse](c, SingleRequest(name, epoch, from, bytes), 4, FetchByName)
	if err != nil {
		return rules.Fetched{}, err
	}
	c.throttle(r.ThrottleMillis)
	got, err := SingleResponse(r)
	c.limiter.record(got.Bytes, time.Now())
	return got, err
}

// readPaced returns at least one batch. It waits until the mirror's rate and the source's quota allow the read.
func (c *conn) readPaced(
	ctx context.Context, name model.TopicPartition, epoch model.LeaderEpoch, from model.Offset, bytes int32,
) (rules.Fetched, error) {
	for {
		if err := c.limiter.wait(ctx, c.throttledUntil); err != nil {
			return rules.Fetched{}, err
		}
		_, allowed := c.limiter.allowance()
		got, err := c.read(name, epoch, from, min(bytes, allowed))
		if len(got.Batches) > 0 {
			return got, err
		}
		if throttled := time.Now().Before(c.throttledUntil) && (err == nil || errors.Is(err, errWithheld)); !throttled {
			return got, cmp.Or(err, errors.New("the source returns no records"))
		}
	}
}

// logOf returns a reader of the source's log below an offset. Its first read is of one batch, which often suffices.
func (c *conn) logOf(ctx context.Context, t *task, end model.Offset) *rules.Reader {
	bytes := int32(1)
	return &rules.Reader{End: end, Place: rules.AtSource, Read: func(from model.Offset, _ bool) (rules.Fetched, error) {
		got, err := c.readPaced(ctx, t.partition.Name(), t.sourceEpoch, from, bytes)
		bytes = ReadBytes
		return got, err
	}}
}

// bufferPool provides reusable buffers for Fetch responses, within a memory budget that all fetchers of a node share.
type bufferPool struct {
	budget *semaphore.Weighted
	pools  [bufferClassMax + 1]sync.Pool
}

// get returns a buffer of length size, which must not exceed bufferedBytesMax, and the function that gives it back. It blocks
// while the budget is used up. Buffers of the smallest class are exempt from the budget, so that a backlog does not delay
// fetchers that are caught up.
func (b *bufferPool) get(ctx context.Context, size int) (_ []byte, release func(), _ error) {
	class, cost := bufferClassMin, int64(0)
	if size > 1<<bufferClassMin {
		class = bits.Len(uint(size - 1))
		cost = 1 << class
		if err := b.budget.Acquire(ctx, cost); err != nil {
			return nil, func() {}, err
		}
	}
	buf, ok := b.pools[class].Get().(*[]byte)
	if !ok {
		buf = new(make([]byte, 1<<class))
	}
	return (*buf)[:size], func() {
		b.pools[class].Put(buf)
		b.budget.Release(cost)
	}, nil
}
