package interop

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

// answerMax is far above what a broker takes that is asked to answer at once.
const answerMax = 5 * time.Second

// What a broker may do in place of an answer.
var (
	errClosed = errors.New("connection closed")
	errSilent = errors.New("no answer")
)

func exchange(conn net.Conn, request kmsg.Request) (kmsg.Response, error) {
	if err := send(conn, request); err != nil {
		return nil, err
	}
	return receive(conn, request)
}

func send(conn net.Conn, request kmsg.Request) error {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("differential")).AppendRequest(nil, request, 1)
	_, err := conn.Write(frame)
	return err
}

func receive(conn net.Conn, request kmsg.Request) (kmsg.Response, error) {
	if err := conn.SetReadDeadline(time.Now().Add(answerMax)); err != nil {
		return nil, err
	}
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, errSilent
		}
		return nil, errClosed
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

func errorName(code int16) string {
	err := kerr.ErrorForCode(code)
	var known *kerr.Error
	if errors.As(err, &known) {
		return known.Message
	}
	return "NONE"
}

// apiVersionsRequest returns a request for the APIs that a broker serves.
func apiVersionsRequest() *kmsg.ApiVersionsRequest {
	request := kmsg.NewPtrApiVersionsRequest()
	request.Version = 3
	request.ClientSoftwareName = "chronik-interop"
	request.ClientSoftwareVersion = "1"
	return request
}
