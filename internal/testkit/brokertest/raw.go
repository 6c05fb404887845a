package brokertest

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
)

// rawMax bounds one exchange on a raw connection; only a failing test waits for
// so long.
const rawMax = time.Minute

// Raw is a plain connection to a broker, for requests that a client library would not send.
type Raw struct {
	net.Conn
	T testing.TB // the test that it belongs to
}

// Raw connects to the broker; closed with the test.
func (b *Broker) Raw(t testing.TB) *Raw {
	t.Helper()
	c, err := net.Dial("tcp", b.Addr)
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return &Raw{Conn: c, T: t}
}

// Frame is a request with its length in front.
func Frame(r kmsg.Request, correlationID int32) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("raw")).AppendRequest(nil, r, correlationID)
}

// Send writes bytes. It ignores write errors: the test notices a closed connection when it reads.
func (r *Raw) Send(b []byte) {
	r.T.Helper()
	_ = r.SetWriteDeadline(time.Now().Add(rawMax))
	_, _ = r.Write(b)
}

// Receive reads one response's frame, without its length.
func (r *Raw) Receive() ([]byte, error) {
	_ = r.SetReadDeadline(time.Now().Add(rawMax)) // the read reports a closed connection
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(r, frame)
	return frame, err
}

// Closed fails the test unless the broker closes the connection without a response.
func (r *Raw) Closed() {
	r.T.Helper()
	frame, err := r.Receive()
	switch timeout, ok := errors.AsType[net.Error](err); {
	case err == nil:
		r.T.Errorf("the broker answered with %d bytes; it should have closed the connection", len(frame))
	case ok && timeout.Timeout():
		r.T.Error("the broker neither answered nor closed the connection")
	}
}

// Ask sends a request and decodes its response.
func (r *Raw) Ask(req kmsg.Request) kmsg.Response {
	r.T.Helper()
	r.Send(Frame(req, 7))
	resp, err := r.Answer(req)
	if err != nil {
		r.T.Fatalf("%T: %v", req, err)
	}
	return resp
}

// CreateTopic creates a topic through this very node, which therefore knows it afterwards. A client would ask the controller.
func (r *Raw) CreateTopic(name string, partitions int32, replicas int16) {
	r.T.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	request := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	if err := kerr.ErrorForCode(r.Ask(request).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode); err != nil {
		r.T.Fatalf("create topic %s: %v", name, err)
	}
}

// Answer reads the response to a request that has been sent.
func (r *Raw) Answer(req kmsg.Request) (kmsg.Response, error) {
	frame, err := r.Receive()
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	body := frame[4:]
	if resp.IsFlexible() && req.Key() != 18 {
		body = body[1:] // no tags in the header
	}
	return resp, resp.ReadFrom(body)
}

// GoodBatch returns a valid batch of one record.
func GoodBatch(codec record.Codec, value []byte) record.Batch {
	builder := record.NewBuilder(record.BuildOptions{Codec: codec})
	builder.Append(1_700_000_000_000, nil, value)
	return builder.Build()
}

// ProduceBatchTo returns a request that sends a batch to partition 0 of a topic with acks=1.
func ProduceBatchTo(topic string, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: 1,
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
}

// ProduceTo sends a batch to partition 0 of a topic with acks=all.
func ProduceTo(c *Raw, topic string, batch []byte) kmsg.ProduceResponseTopicPartition {
	c.T.Helper()
	r := ProduceBatchTo(topic, batch)
	r.Acks, r.TimeoutMillis = -1, 10_000
	return c.Ask(r).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}
