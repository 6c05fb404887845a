package rawkafka

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ResponseTimeout bounds the wait for a response. It is far above the time that a request without a wait takes.
const ResponseTimeout = 5 * time.Second

// The errors of Receive for a broker that disconnects, and for one that does not respond in time.
var (
	ErrClosed     = errors.New("connection closed")
	errNoResponse = errors.New("no answer")
)

// Exchange sends a request, and returns its response.
func Exchange(conn net.Conn, request kmsg.Request) (kmsg.Response, error) {
	return ExchangeWithin(conn, request, ResponseTimeout)
}

// ExchangeWithin is Exchange with another timeout.
func ExchangeWithin(conn net.Conn, request kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	if err := Send(conn, request); err != nil {
		return nil, err
	}
	return receiveWithin(conn, request, timeout)
}

// Send writes a request in the version that is set in it.
func Send(conn net.Conn, request kmsg.Request) error {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("differential")).AppendRequest(nil, request, 1)
	_, err := conn.Write(frame)
	return err
}

// Receive reads the response to a request. It waits for at most ResponseTimeout.
func Receive(conn net.Conn, request kmsg.Request) (kmsg.Response, error) {
	return receiveWithin(conn, request, ResponseTimeout)
}

func receiveWithin(conn net.Conn, request kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	if err := conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, errNoResponse
		}
		return nil, ErrClosed
	}
	body := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	response := request.ResponseKind()
	body = body[4:] // the correlation id
	if response.IsFlexible() && response.Key() != kmsg.ApiVersions.Int16() {
		body = body[1:] // no tags in the header
	}
	return response, response.ReadFrom(body)
}

// ErrorName returns Kafka's name of an error code, such as UNKNOWN_MEMBER_ID.
func ErrorName(code int16) string {
	err := kerr.ErrorForCode(code)
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Message
	}
	return "NONE"
}

// APIVersionsRequest returns a request for the APIs that a broker serves.
func APIVersionsRequest() *kmsg.ApiVersionsRequest {
	request := kmsg.NewPtrApiVersionsRequest()
	request.Version = 3
	request.ClientSoftwareName = "chronik-interop"
	request.ClientSoftwareVersion = "1"
	return request
}
