// Package refusal learns why a broker has refused a batch. kgo passes on only the error code of a produce response, and
// drops its message and the records that it names (KIP-467). So this package reads the responses as they arrive. It
// sends nothing, and starts no goroutines.
package refusal

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
)

// Refusal is what a broker has said about a batch.
type Refusal struct {
	Err  error // that of its code
	Text string
	// Index is the place in the batch of the first record at fault, or -1 if the broker names none.
	Index int
}

// Watcher keeps the first refusal for each partition. It is for a producer that writes to one topic, and ends at its
// first failure. It may be used concurrently.
type Watcher struct {
	first sync.Map // from int32 to Refusal
}

// Of returns the first refusal of a partition. It is known before kgo fails the batch's records, which kgo does in order.
func (w *Watcher) Of(partition int32) (Refusal, bool) {
	r, _ := w.first.Load(partition)
	refusal, ok := r.(Refusal)
	return refusal, ok
}

// Watch returns options whose connections are watched.
func (w *Watcher) Watch(o client.Options) client.Options {
	dial, plain := o.Dial, &net.Dialer{Timeout: o.Timeout}
	if dial == nil && o.TLS != nil {
		dial = (&tls.Dialer{NetDialer: plain, Config: o.TLS}).DialContext
	} else if dial == nil {
		dial = plain.DialContext
	}
	o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c, watcher: w}, nil
	}
	return o
}

// conn is a watched connection. kgo writes each request at once, and reads no response of more than its own limit.
type conn struct {
	net.Conn
	watcher  *Watcher
	versions sync.Map // of the produce requests in flight, by correlation id
	frame    []byte   // what has been read of the next response
}

// Write looks at the size, the key, the version and the correlation id at the start of a request.
func (c *conn) Write(p []byte) (int, error) {
	header := kbin.Reader{Src: p}
	if _, key, version, id := header.Int32(), header.Int16(), header.Int16(), header.Int32(); header.Ok() && key == kmsg.Produce.Int16() {
		c.versions.Store(id, version)
	}
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.frame = append(c.frame, p[:n]...)
	for len(c.frame) >= 4 {
		end := 4 + int64(binary.BigEndian.Uint32(c.frame))
		if int64(len(c.frame)) < end {
			break
		}
		c.inspect(kbin.Reader{Src: c.frame[4:end]})
		c.frame = c.frame[end:]
	}
	return n, err
}

func (c *conn) inspect(frame kbin.Reader) {
	version, isProduce := c.versions.LoadAndDelete(frame.Int32())
	if !isProduce {
		return
	}
	response := kmsg.ProduceResponse{Version: version.(int16)}
	if response.IsFlexible() {
		kmsg.SkipTags(&frame)
	}
	if response.ReadFrom(frame.Src) != nil {
		return // kgo reports it
	}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if r, ok := refusalOf(&p); ok {
				c.watcher.first.LoadOrStore(p.Partition, r)
			}
		}
	}
}

func refusalOf(p *kmsg.ProduceResponseTopicPartition) (Refusal, bool) {
	r := Refusal{Err: kerr.ErrorForCode(p.ErrorCode), Index: -1}
	if p.ErrorMessage != nil {
		r.Text = *p.ErrorMessage
	}
	if len(p.ErrorRecords) > 0 {
		first := p.ErrorRecords[0]
		r.Index = int(first.RelativeOffset)
		if first.ErrorMessage != nil {
			r.Text = *first.ErrorMessage
		}
	}
	// kgo recovers from the errors of sequences and producer ids, so they must not hide a later refusal.
	switch p.ErrorCode {
	case kerr.InvalidRecord.Code, kerr.PolicyViolation.Code, kerr.InvalidTimestamp.Code, kerr.MessageTooLarge.Code:
		return r, r.Text != ""
	}
	return r, false
}
