package client

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AskMax bounds one request and its response in Ask.
const AskMax = 30 * time.Second

// responseBytesMax bounds a response. It is Kafka's default socket.request.max.bytes.
const responseBytesMax = 100 << 20

// Ask sends one request on conn and reads its response. It is for measurements, which a client library would distort by
// connecting, negotiating versions and backing off on its own schedule.
func Ask[R kmsg.Response](conn net.Conn, req kmsg.Request) (R, error) {
	return ask[R](conn, req, time.Now().Add(AskMax))
}

func ask[R kmsg.Response](conn net.Conn, req kmsg.Request, until time.Time) (R, error) {
	var none R
	if err := conn.SetDeadline(until); err != nil {
		return none, err
	}
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("chronik")).AppendRequest(nil, req, 1)
	if frame == nil {
		return none, fmt.Errorf("a string of the %s request is longer than 32767 bytes", kmsg.NameForKey(req.Key()))
	}
	if _, err := conn.Write(frame); err != nil {
		return none, err
	}
	var head [4]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return none, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size < 4 || size > responseBytesMax {
		return none, &notKafkaError{head}
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(conn, body); err != nil {
		return none, err
	}
	resp := req.ResponseKind()
	body = body[4:] // the correlation id
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		body = body[1:] // no tags in the header
	}
	if err := resp.ReadFrom(body); err != nil {
		return none, err
	}
	typed, ok := resp.(R)
	if !ok {
		return none, fmt.Errorf("%T answers %T", resp, req)
	}
	return typed, nil
}

// notKafkaError is a response that cannot come from a Kafka broker. head is its first bytes.
type notKafkaError struct{ head [4]byte }

func (e *notKafkaError) Error() string {
	return fmt.Sprintf("what answers is no Kafka broker: it begins with %q", e.head[:])
}

func (e *notKafkaError) http() bool { return string(e.head[:]) == "HTTP" }

// tls reports whether the response is a TLS alert, which means that the server expected TLS.
func (e *notKafkaError) tls() bool { return e.head[0] == 21 && e.head[1] == 3 }

// Locate returns the host:port of the leader of a topic's first partition. Like a producer's first Metadata request, it
// lets the broker auto-create the topic.
func Locate(conn net.Conn, topic string) (leader string, err error) {
	r := kmsg.NewPtrMetadataRequest()
	r.Version, r.AllowAutoTopicCreation = 9, true
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = new(topic)
	r.Topics = append(r.Topics, t)
	resp, err := Ask[*kmsg.MetadataResponse](conn, r)
	if err != nil {
		return "", err
	}
	found := resp.Topics[0]
	if err := kerr.ErrorForCode(found.ErrorCode); err != nil {
		return "", err
	}
	if err := kerr.ErrorForCode(found.Partitions[0].ErrorCode); err != nil {
		return "", err
	}
	for _, b := range resp.Brokers {
		if b.NodeID == found.Partitions[0].Leader {
			return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))), nil
		}
	}
	return "", kerr.LeaderNotAvailable
}

// Produce sends one batch to the first partition of a topic, with acks=all.
func Produce(conn net.Conn, topic string, batch []byte) error {
	r := kmsg.NewPtrProduceRequest()
	r.Version, r.Acks, r.TimeoutMillis = 9, -1, int32(AskMax.Milliseconds())
	t, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	t.Topic, p.Records = topic, batch
	t.Partitions = append(t.Partitions, p)
	r.Topics = append(r.Topics, t)
	resp, err := Ask[*kmsg.ProduceResponse](conn, r)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
