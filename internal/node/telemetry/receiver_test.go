package telemetry

import (
	"bytes"
	"compress/gzip"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

const testBytesMax = 64 << 10

// node is a receiver with a clock. At first it subscribes to all metrics, every second.
type node struct {
	*Receiver
	t          *testing.T
	now        time.Time
	subscribed *meta.Subscriptions
}

type stored = map[string]map[string]string

func newNode(t *testing.T) *node {
	n := &node{t: t, now: time.Unix(1e9, 0), subscribed: &meta.Subscriptions{ByName: stored{"s": {"metrics": "*", "interval.ms": "1000"}}}}
	n.Receiver = New(testBytesMax, func() *meta.Subscriptions { return n.subscribed })
	return n
}

func newClient(user string) Client {
	return Client{
		Instance: model.NewUUID(), User: user, ID: "app", SoftwareName: "kgo", Address: netip.MustParseAddrPort("192.0.2.1:7"),
		StarIsPrefix: true, Disconnected: make(chan struct{}),
	}
}

func (n *node) idOf(c Client) int32 { return n.rules().subscriptionOf(&c).ID }

// push pushes metrics after an interval.
func (n *node) push(c Client, metrics ...[]byte) {
	n.t.Helper()
	n.now = n.now.Add(time.Second)
	require.NoError(n.t, n.Push(n.now, c, Push{SubscriptionID: n.idOf(c), Metrics: payload(metrics...)}))
}

func (n *node) is(err, want error) {
	n.t.Helper()
	if !errors.Is(err, want) {
		n.t.Errorf("got %v, want %v", err, want)
	}
}

func (n *node) shows(want map[string]float64) {
	n.t.Helper()
	got := make(map[string]float64)
	for _, p := range n.Stats(n.now).Pushers {
		for _, s := range p.Series {
			got[s.Name] = s.Value
		}
	}
	if !maps.Equal(got, want) {
		n.t.Errorf("shows %v, want %v", got, want)
	}
}

func (n *node) seriesByUser() map[string]int {
	count := make(map[string]int)
	for _, p := range n.Stats(n.now).Pushers {
		count[p.User] += len(p.Series)
	}
	return count
}

func manyValues(count int) []byte {
	var points [][]byte
	for i := range count {
		points = append(points, value(1, "partition", strconv.Itoa(i)))
	}
	return gauge("lag", points...)
}

func TestMatchingSubscriptionsAreJoined(t *testing.T) {
	n, c := newNode(t), newClient("a")
	n.subscribed = &meta.Subscriptions{ByName: stored{
		"all":    {"metrics": "b,a", "interval.ms": "3600000"},
		"both":   {"metrics": "c, a", "interval.ms": "2000", "match": `client_id=a.+, client_source_address=192\.0\.2\.1`},
		"id":     {"metrics": "d", "match": "client_instance_id=" + c.Instance.String() + ",client_source_port=7"},
		"part":   {"metrics": "*", "interval.ms": "100", "match": "client_id=ap|pp"},
		"one of": {"metrics": "*", "match": "client_id=app,client_software_name=java"},
	}}
	s, err := n.Subscribe(n.now, c)
	if err != nil || !slices.Equal(s.Metrics, []string{"a", "b", "c", "d"}) || s.Interval != 2*time.Second {
		t.Errorf("%+v, %v", s, err)
	}
	n.push(c, gauge("a.x", value(1)), gauge("x.a", value(2)))
	n.shows(map[string]float64{"a.x": 1})
}

func TestRequestsKeepToTheInterval(t *testing.T) {
	n, c := newNode(t), newClient("a")
	ask := func() error { _, err := n.Subscribe(n.now, c); return err }
	p := Push{SubscriptionID: n.idOf(c)}
	n.is(ask(), nil)
	n.is(ask(), kerr.ThrottlingQuotaExceeded)
	n.is(n.Push(n.now, c, p), nil)
	n.now = n.now.Add(999 * time.Millisecond)
	n.is(n.Push(n.now, c, p), kerr.ThrottlingQuotaExceeded)

	n.subscribed = &meta.Subscriptions{ByName: stored{"s": {"metrics": "a"}}}
	n.is(n.Push(n.now, c, p), kerr.UnknownSubscriptionID)
	n.is(ask(), nil)
	p.SubscriptionID = n.idOf(c)
	n.is(n.Push(n.now, c, p), nil)

	p.Terminating = true
	n.is(n.Push(n.now, c, p), nil)
	n.is(n.Push(n.now, c, p), kerr.InvalidRequest)
	c.User = "b" // is another client, despite the id
	n.is(n.Push(n.now, c, p), nil)
}

func TestAClientThatHasReconnectedMayAskAtOnce(t *testing.T) {
	n, c, first := newNode(t), newClient("a"), make(chan struct{})
	c.Disconnected = first
	n.push(c, counter("sent", temporalityDelta, 1))
	close(first)
	c.Disconnected = make(chan struct{})
	_, err := n.Subscribe(n.now, c)
	n.is(err, nil)
	n.shows(map[string]float64{"sent": 1})
}

func TestBadPushesAreRefused(t *testing.T) {
	n := newNode(t)
	var bomb bytes.Buffer
	w := gzip.NewWriter(&bomb)
	w.Write(make([]byte, testBytesMax+1))
	w.Close()
	f := func(p Push, want error) {
		t.Helper()
		c := newClient("a")
		p.SubscriptionID = n.idOf(c)
		n.is(n.Push(n.now, c, p), want)
	}
	f(Push{Metrics: make([]byte, testBytesMax+1)}, kerr.TelemetryTooLarge)
	f(Push{Codec: record.CodecGzip, Metrics: bomb.Bytes()}, kerr.TelemetryTooLarge)
	f(Push{Codec: record.CodecZstd, Metrics: []byte("text")}, kerr.InvalidRecord)
	f(Push{Metrics: append(payload(gauge("a", value(1))), 0xff)}, kerr.InvalidRecord)
	f(Push{Codec: 5}, kerr.UnsupportedCompressionType)
	n.is(n.Push(n.now, Client{}, Push{}), kerr.InvalidRequest)
	n.shows(nil)
}

func TestDeltasAddUpAndEverythingExpires(t *testing.T) {
	n, c := newNode(t), newClient("a")
	n.push(c, counter("delta", temporalityDelta, 2), counter("whole", cumulative, 2), gauge("gone", value(1)))
	n.push(c, counter("delta", temporalityDelta, 3), counter("whole", cumulative, 3), gauge("new", value(1)))
	n.shows(map[string]float64{"delta": 5, "whole": 3, "new": 1})
	n.push(c)
	n.now = n.now.Add(expiryMin)
	n.shows(map[string]float64{"delta": 5, "whole": 3})
	n.now = n.now.Add(time.Second)
	n.shows(nil)
	if len(n.mu.users)+n.mu.clients+n.mu.series != 0 {
		t.Errorf("%+v is left", n.mu.store)
	}
}

func TestOneUserCannotPushOutTheOthers(t *testing.T) {
	n := newNode(t)
	n.mu.clientsMax, n.mu.seriesMax = 8, 2*clientSeriesMax
	n.push(newClient("early"), manyValues(10))
	for range 20 {
		n.push(newClient("greedy"), manyValues(clientSeriesMax+1))
	}
	n.push(newClient("greedy"), manyValues(clientSeriesMax))
	n.push(newClient("late"), manyValues(300))
	got, s := n.seriesByUser(), n.Stats(n.now)
	if got["early"] != 10 || got["late"] != 300 || got["greedy"]+310 != n.mu.series || n.mu.series > n.mu.seriesMax || s.Clients != 8 {
		t.Errorf("%v of %d series, and %d clients", got, n.mu.series, s.Clients)
	}
}

func TestAFullNodeTakesSeriesFromTheUserWithTheMost(t *testing.T) {
	n := newNode(t)
	n.mu.seriesMax = 100
	for range 6 {
		n.push(newClient("greedy"), manyValues(20))
	}
	n.push(newClient("late"), manyValues(30))
	if got := n.seriesByUser(); !maps.Equal(got, map[string]int{"greedy": 60, "late": 30}) || n.Stats(n.now).OverLimit != 60 {
		t.Errorf("%v, %+v", got, n.Stats(n.now).Counts)
	}
}
