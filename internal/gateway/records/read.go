package records

import (
	"context"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// The offsets that ListOffsets knows by a timestamp.
	latest   = -1
	earliest = -2

	countDefault, pageBytesDefault = 100, 1 << 20
	pageBytesMax                   = 4 << 20
	waitMax                        = time.Minute
	pollPause                      = 500 * time.Millisecond
	// batchReadBytesMax bounds a decompressed batch.
	batchReadBytesMax = 64 << 20
)

var errPageEnds = errors.New("the page ends")

// query is the parameters of a read.
type query struct {
	offset, count, bytes, waitMillis int64
	binary, uncommitted              bool
}

func parseQuery(raw string) (query, error) {
	q := query{offset: earliest, count: countDefault, bytes: pageBytesDefault}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return q, badRequest("The query cannot be read: %.200v.", err)
	}
	for name := range values {
		text := values.Get(name)
		number := func(least, most int64) int64 {
			n, wrong := strconv.ParseInt(text, 10, 64)
			if wrong != nil || n < least || n > most {
				err = badRequest("%s is %.50q. It may be a number from %d to %d.", name, text, least, most)
			}
			return n
		}
		isSecond := func(first, second string) bool {
			if text != first && text != second {
				err = badRequest("%s is %.50q. It may be %s or %s.", name, text, first, second)
			}
			return text == second
		}
		switch {
		case slices.ContainsFunc(values[name], func(other string) bool { return other != text }):
			err = badRequest("The parameter %.50q has several values. Give one.", name)
		case name == "offset" && text == "earliest":
		case name == "offset" && text == "latest":
			q.offset = latest
		case name == "offset":
			q.offset = number(0, math.MaxInt64-1)
			if err != nil {
				err = badRequest("offset is %.50q. It may be a number, earliest or latest.", text)
			}
		case name == "count":
			q.count = number(1, recordsMax)
		case name == "max_bytes":
			q.bytes = number(1, pageBytesMax)
		case name == "timeout":
			q.waitMillis = number(0, waitMax.Milliseconds())
		case name == "format":
			q.binary = isSecond("auto", "binary")
		case name == "isolation":
			q.uncommitted = isSecond("read_committed", "read_uncommitted")
		default:
			err = badRequest("There is no parameter %.50q. Use offset, count, max_bytes, timeout, format or isolation.", name)
		}
		if err != nil {
			break
		}
	}
	return q, err
}

// reading is a read in progress.
type reading struct {
	*lease
	query
	call      *call
	topic     string
	partition int32
	page      page
	pageBytes int64
}

// read answers with a page. A long poll waits at the leader if its user may keep another client for that. Otherwise it
// holds nothing, and looks again after each pollPause.
func (g *Gateway) read(c *call) error {
	q, err := parseQuery(c.URL.RawQuery)
	if err != nil {
		return err
	}
	partition, err := c.partition()
	if err != nil {
		return err
	}
	r := &reading{query: q, call: c, topic: c.PathValue("topic"), partition: *partition, page: page{to: c.w}}
	waiting, cancel := context.WithTimeout(c.Context(), time.Duration(q.waitMillis)*time.Millisecond)
	defer cancel()
	defer context.AfterFunc(g.options.Stopping, cancel)()
	for {
		err = g.clients.with(c, forReading, func(l *lease) error {
			r.lease = l
			return blameQuota(r.run(waiting, g.clients.polls), g.clients.throttle(quota{c.Principal, forReading}))
		})
		if err != nil || !r.isAtEnd() || retry.Sleep(waiting, pollPause) != nil {
			break
		}
		r.offset = r.page.next
	}
	switch {
	case r.page.records > 0: // the next read meets the error
	case !c.LoggedIn():
		return errLoggedOut
	case err != nil:
		return err
	}
	r.page.finish()
	return nil
}

// isAtEnd reports whether the read has found no record up to the end of the partition.
func (r *reading) isAtEnd() bool { return r.page.records == 0 && r.page.next >= r.page.end }

// patience returns the context for a wait for memory. A page that has records ends instead.
func (r *reading) patience(ctx context.Context) context.Context {
	if r.page.records > 0 {
		return memory.Now()
	}
	return ctx
}

// blameQuota returns a throttledError in place of a read's error, if the caller is throttled and that can be the cause.
func blameQuota(err error, throttle time.Duration) error {
	if err != nil && throttle > scan.StoreThrottle && rest.StatusOf(err) != http.StatusRequestEntityTooLarge && client.IsRetriable(err) &&
		!errors.As(err, new(scan.StoreError)) {
		return throttledError(throttle)
	}
	return err
}

// run reads what is there. If that has no record and there is a turn among the polls, it waits for one.
func (r *reading) run(waiting context.Context, polls memory.Turns) error {
	ctx, cancel := context.WithTimeout(r.call.Context(), answerMax)
	defer cancel()
	if err := r.locate(ctx); err != nil {
		return err
	}
	from := r.page.next
	if err := r.scan(ctx, r.page.end); err != nil && r.page.next == from {
		return err // otherwise the next read meets it
	}
	if !r.isAtEnd() || waiting.Err() != nil {
		return nil
	}
	endTurn := polls.TryTake(r.call.Principal.String())
	if endTurn == nil {
		return nil
	}
	defer endTurn()
	r.account.Release()
	if err := r.scan(waiting, scan.Endless); waiting.Err() == nil {
		return err
	}
	return nil
}

// locate finds the ends of the partition, and the first offset to read.
func (r *reading) locate(ctx context.Context) error {
	t, err := r.findTopic(ctx, r.topic, false)
	if err != nil {
		return err
	}
	if err := checkPartition(t, r.partition); err != nil {
		return err
	}
	p := &r.page
	if p.start, err = r.listOffset(ctx, earliest, r.uncommitted); err != nil {
		return err
	}
	if p.end, err = r.listOffset(ctx, latest, r.uncommitted); err != nil {
		return err
	}
	p.next = max(r.offset, p.start)
	if r.offset == latest {
		p.next = p.end
	}
	if p.next <= p.end {
		return nil
	}
	end, err := r.listOffset(ctx, latest, true) // it may be within an open transaction
	if err == nil && p.next > end {
		return rest.Errorf(http.StatusRequestedRangeNotSatisfiable, "The partition ends at offset %d, before offset %d. "+
			"Read from there, or from earliest.", end, p.next)
	}
	return err
}

func (r *reading) listOffset(ctx context.Context, which int64, uncommitted bool) (offset int64, _ error) {
	err := client.Retry(ctx, func() (bool, error) {
		request, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
		if !uncommitted {
			request.IsolationLevel = 1
		}
		p.Partition, p.Timestamp = r.partition, which
		request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: r.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		response, err := request.RequestWith(ctx, r.lease)
		if err == nil && (len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1) {
			err = errors.New("the leader has answered for another partition")
		} else if err == nil {
			answer := response.Topics[0].Partitions[0]
			offset, err = answer.Offset, kerr.ErrorForCode(answer.ErrorCode)
		}
		return err == nil || !client.IsRetriable(err), err
	})
	return offset, err
}

// scan adds records to the page until it is full, until an offset, or until reading ends. Without an end, the first
// response that has records completes the page.
func (r *reading) scan(reading context.Context, end int64) error {
	p := &r.page
	reader := scan.Reader{Cluster: r.Cluster, Uncommitted: r.uncommitted, RetryTimeout: answerMax / 2, BatchBytesMax: batchReadBytesMax}
	reader.Reserve = func(bytes int) error { return r.account.Set(r.patience(reading), &reader, bytes) }
	err := reader.Read(reading, []scan.Range{{Topic: r.topic, Partition: r.partition, From: p.next, To: end}}, scan.Visitor{
		Record: func(marks *kgo.FetchPartition, in *kgo.Record) error {
			key, value, size, err := r.decode(r.call.Context(), in)
			if err != nil {
				return err
			}
			r.pageBytes += int64(size)
			if r.pageBytes > r.bytes && p.records > 0 {
				return errPageEnds
			} else if p.records == 0 && !r.call.LoggedIn() {
				return errLoggedOut
			}
			p.end = marks.LastStableOffset
			if r.uncommitted {
				p.end = marks.HighWatermark
			}
			if p.add(in, key, value) != nil || p.records == r.count {
				return errPageEnds
			}
			return nil
		},
		Step: func(s scan.Step) error {
			p.next, p.end = s.To, max(p.end, s.To)
			if s.Deleted {
				p.start = s.To
			}
			if end == scan.Endless && p.records > 0 {
				return errPageEnds
			}
			return nil
		},
	})
	if errors.Is(err, errPageEnds) {
		return nil
	}
	return err
}
