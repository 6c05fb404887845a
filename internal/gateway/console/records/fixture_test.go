package records_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/console/records"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// fixture is a broker with the topic t.
type fixture struct {
	*testing.T
	ctx     context.Context
	broker  *brokertest.Broker
	cluster *client.Cluster
	writer  *testclient.Client
}

func newFixture(t *testing.T, partitions int32, settings ...string) *fixture {
	t.Helper()
	s := &fixture{T: t, ctx: brokertest.Context(t), broker: brokertest.Start(t, t.TempDir(), settings...)}
	var err error
	s.cluster, err = client.Open(s.ctx, s.call("").Options)
	require.NoError(s, err)
	t.Cleanup(s.cluster.Close)
	s.writer = s.producer()
	s.writer.CreateTopic("t", partitions, 1)
	require.Until(s, "all partitions", func() bool { return len(s.page("").Gaps.Unavailable) == 0 })
	return s
}

func (s *fixture) producer(opts ...kgo.Opt) *testclient.Client {
	return s.broker.Client(append(opts, kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// write produces n records of the key k. place gives each its partition and its timestamp.
func (s *fixture) write(by *testclient.Client, n int, place func(i int) (partition, ms int)) (written []string) {
	s.Helper()
	var batch []*kgo.Record
	for i := range n {
		partition, ms := place(i)
		batch = append(batch, &kgo.Record{
			Partition: int32(partition), Timestamp: time.UnixMilli(int64(ms)), Key: []byte("k"), Value: fmt.Append(nil, "v", i),
		})
	}
	by.Send(batch...)
	for _, r := range batch {
		written = append(written, fmt.Sprint(r.Partition, "/", r.Offset))
	}
	return written
}

func positionsOf(rows []records.Row) (positions []string) {
	for _, r := range rows {
		positions = append(positions, fmt.Sprint(r.Partition, "/", r.Offset))
	}
	return positions
}

func (s *fixture) equal(got, want []string) {
	s.Helper()
	if !slices.Equal(got, want) {
		s.Errorf("got %v\nwant %v", got, want)
	}
}

func sorted(positions []string) []string { return slices.Sorted(slices.Values(positions)) }

func reversed(positions []string) []string {
	positions = slices.Clone(positions)
	slices.Reverse(positions)
	return positions
}

func (s *fixture) call(query string) endpoint.Call {
	values, err := url.ParseQuery(query + "&topic=t")
	require.NoError(s, err)
	return endpoint.Call{Cluster: s.cluster, Options: client.Options{Servers: []string{s.broker.Addr}}, Query: values, Node: 1,
		Memory: memory.NewBudget(1 << 30).Account("")}
}

func route(path string) endpoint.Route {
	all := records.Routes()
	return all[slices.IndexFunc(all, func(r endpoint.Route) bool { return r.Path == path })]
}

func (s *fixture) serve(ctx context.Context, path, query string, send func(any) error) error {
	return route(path).Serve(ctx, s.call(query), nil, send)
}

// produceError returns the error text of a produce request that must fail.
func (s *fixture) produceError(body string) string {
	return endpoint.Explain(route("records/produce").Serve(s.ctx, s.call(""), []byte(body), func(any) error { return nil }))
}

func (s *fixture) page(query string) (p records.Page) {
	s.Helper()
	require.NoError(s, s.serve(s.ctx, "records", query, func(answer any) error { p = answer.(records.Page); return nil }))
	return p
}

// pages follows the cursors to the end.
func (s *fixture) pages(query, cursor string) (positions []string) {
	s.Helper()
	for next := &cursor; next != nil; {
		p := s.page(query + "&cursor=" + *next)
		positions, next = append(positions, positionsOf(p.Records)...), p.Next
	}
	return positions
}

// search follows a search to its end. With stops, it disconnects and resumes after each line that has hits.
func (s *fixture) search(query string, stops bool) (positions []string) {
	s.Helper()
	for next := new(""); next != nil; {
		var gone error
		err := s.serve(s.ctx, "records/search", query+"&cursor="+*next, func(line any) error {
			if p := line.(records.Progress); gone == nil {
				positions, next = append(positions, positionsOf(p.Records)...), p.Next
				if stops && len(p.Records) > 0 {
					gone = context.Canceled
				}
			}
			return gone
		})
		if !errors.Is(err, gone) {
			s.Fatal(err)
		}
	}
	return positions
}

func (s *fixture) lookUp(offset int) (f records.LookupResult) {
	s.Helper()
	require.NoError(s, s.serve(s.ctx, "record", fmt.Sprint("partition=0&offset=", offset),
		func(answer any) error { f = answer.(records.LookupResult); return nil }))
	return f
}

// tail writes after the first line of a tail, and returns the second.
func (s *fixture) tail(query string, write func()) (second records.TailUpdate) {
	s.Helper()
	lines := 0
	err := s.serve(s.ctx, "records/tail", query, func(line any) error {
		lines++
		if lines == 2 {
			second = line.(records.TailUpdate)
			return context.Canceled
		}
		write()
		return nil
	})
	if lines != 2 {
		s.Fatal(err)
	}
	return second
}
