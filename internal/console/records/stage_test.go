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

	"github.com/chronik/chronik/internal/brokertest"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/console/records"
)

// stage is a broker with the topic t.
type stage struct {
	*testing.T
	ctx     context.Context
	broker  *brokertest.Broker
	cluster *client.Cluster
	writer  *kgo.Client
}

func newStage(t *testing.T, partitions int32, settings ...string) *stage {
	t.Helper()
	s := &stage{T: t, ctx: brokertest.Context(t), broker: brokertest.Start(t, t.TempDir(), settings...)}
	var err error
	s.cluster, err = client.Open(s.ctx, s.call("").Options)
	s.check(err)
	t.Cleanup(s.cluster.Close)
	_, err = s.cluster.CreateTopic(s.ctx, partitions, 1, nil, "t")
	s.check(err)
	s.writer = s.producer()
	s.await(func() bool { return len(s.page("").Gaps.Unavailable) == 0 })
	return s
}

func (s *stage) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *stage) await(condition func() bool) {
	s.Helper()
	for tick := time.Tick(5 * time.Millisecond); !condition(); <-tick {
		s.check(s.ctx.Err())
	}
}

func (s *stage) producer(opts ...kgo.Opt) *kgo.Client {
	return s.broker.Client(append(opts, kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// write produces n records of the key k. place gives each its partition and its timestamp.
func (s *stage) write(by *kgo.Client, n int, place func(i int) (partition, ms int)) (written []string) {
	s.Helper()
	var batch []*kgo.Record
	for i := range n {
		partition, ms := place(i)
		batch = append(batch, &kgo.Record{Partition: int32(partition), Timestamp: time.UnixMilli(int64(ms)), Key: []byte("k"), Value: fmt.Append(nil, "v", i)})
	}
	s.check(by.ProduceSync(s.ctx, batch...).FirstErr())
	for _, r := range batch {
		written = append(written, fmt.Sprint(r.Partition, "/", r.Offset))
	}
	return written
}

func placesOf(rows []records.Row) (places []string) {
	for _, r := range rows {
		places = append(places, fmt.Sprint(r.Partition, "/", r.Offset))
	}
	return places
}

func (s *stage) equal(got, want []string) {
	s.Helper()
	if !slices.Equal(got, want) {
		s.Errorf("got %v\nwant %v", got, want)
	}
}

func sorted(places []string) []string { return slices.Sorted(slices.Values(places)) }

func reversed(places []string) []string {
	places = slices.Clone(places)
	slices.Reverse(places)
	return places
}

func (s *stage) call(query string) endpoint.Call {
	values, err := url.ParseQuery(query + "&topic=t")
	s.check(err)
	return endpoint.Call{Cluster: s.cluster, Options: client.Options{Servers: []string{s.broker.Addr}}, Query: values, Node: 1}
}

func route(path string) endpoint.Route {
	all := records.Routes()
	return all[slices.IndexFunc(all, func(r endpoint.Route) bool { return r.Path == path })]
}

func (s *stage) serve(ctx context.Context, path, query string, send func(any) error) error {
	return route(path).Serve(ctx, s.call(query), nil, send)
}

// refusal is why a record is not produced.
func (s *stage) refusal(body string) string {
	return endpoint.Explain(route("records/produce").Serve(s.ctx, s.call(""), []byte(body), func(any) error { return nil }))
}

func (s *stage) page(query string) (p records.Page) {
	s.Helper()
	s.check(s.serve(s.ctx, "records", query, func(answer any) error { p = answer.(records.Page); return nil }))
	return p
}

// pages follows the cursors to the end.
func (s *stage) pages(query, cursor string) (places []string) {
	s.Helper()
	for next := &cursor; next != nil; {
		p := s.page(query + "&cursor=" + *next)
		places, next = append(places, placesOf(p.Records)...), p.Next
	}
	return places
}

// hits follows a search to its end. With stops, it hangs up after each line that has hits.
func (s *stage) hits(query string, stops bool) (places []string) {
	s.Helper()
	for next := new(""); next != nil; {
		var gone error
		err := s.serve(s.ctx, "records/search", query+"&cursor="+*next, func(line any) error {
			if p := line.(records.Progress); gone == nil {
				if places, next = append(places, placesOf(p.Records)...), p.Next; stops && len(p.Records) > 0 {
					gone = context.Canceled
				}
			}
			return gone
		})
		if !errors.Is(err, gone) {
			s.Fatal(err)
		}
	}
	return places
}

func (s *stage) lookUp(offset int) (f records.Finding) {
	s.Helper()
	s.check(s.serve(s.ctx, "record", fmt.Sprint("partition=0&offset=", offset), func(answer any) error { f = answer.(records.Finding); return nil }))
	return f
}

// tail writes after the first line of a tail, and returns the second.
func (s *stage) tail(query string, write func()) (second records.News) {
	s.Helper()
	lines := 0
	err := s.serve(s.ctx, "records/tail", query, func(line any) error {
		if lines++; lines == 2 {
			second = line.(records.News)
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
