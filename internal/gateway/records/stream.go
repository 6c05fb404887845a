package records

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// streamReadMax is how long the next record of a stream may take, and streamWriteMax how long the reports.
	streamReadMax  = 5 * time.Minute
	streamWriteMax = 30 * time.Second
)

var errStopping = rest.Errorf(http.StatusServiceUnavailable, "The node is stopping. Send the records that have no report to another.")

// stream is a v3 request without a length. Whenever it would wait for the client, it first produces the records that
// have arrived, and sends their reports. So it needs no goroutine, and reads no faster than the cluster writes.
type stream struct {
	*Gateway
	*call
	control *http.ResponseController
	spread  int
	pending []json.RawMessage
}

// stream answers with status 200. If the stream ends early, a last error says why.
func (g *Gateway) stream(c *call) {
	s := &stream{Gateway: g, call: c, control: http.NewResponseController(c.w), spread: rand.Int()}
	_ = s.control.EnableFullDuplex() // fails only for HTTP/2, which needs none
	c.w.Header().Set("Connection", "close")
	_ = s.control.SetReadDeadline(time.Now().Add(streamReadMax)) // an error means that the client has gone
	interrupted := make(chan struct{})
	stop := context.AfterFunc(g.options.Stopping, func() { s.interrupt(); close(interrupted) })
	defer func() {
		if !stop() {
			<-interrupted
		}
	}()
	err := s.run()
	if flushed := s.flush(); flushed != nil {
		err = flushed
	}
	if errors.Is(err, io.EOF) {
		return
	}
	if g.options.Stopping.Err() != nil {
		err = errStopping
	}
	_ = s.send([]any{explain(explainBody(err), "")})
	s.interrupt() // or the server would wait for the rest of the body
}

// interrupt makes reads fail.
func (s *stream) interrupt() { _ = s.control.SetReadDeadline(time.Unix(1, 0)) }

func (s *stream) run() error {
	source := s.text(bufio.NewReaderSize(s, memory.SmallBytesMax/2))
	for d := json.NewDecoder(source); ; {
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return err
		}
		s.pending = append(s.pending, text)
		if len(s.pending) == recordsMax {
			if err := s.flush(); err != nil {
				return err
			}
		}
		if len(text) > memory.SmallBytesMax { // a decoder keeps its largest buffer
			ahead, _ := io.ReadAll(d.Buffered())
			source = io.MultiReader(bytes.NewReader(ahead), source)
			d = json.NewDecoder(source)
		}
	}
}

// Read implements io.Reader.
func (s *stream) Read(p []byte) (int, error) {
	if err := s.flush(); err != nil {
		return 0, err
	}
	if s.options.Stopping.Err() != nil { // flush may have moved the deadline that interrupt has set
		return 0, errStopping
	}
	return s.content.Read(p)
}

// flush produces the pending records, and sends their reports.
func (s *stream) flush() error {
	texts := s.pending
	s.pending = nil
	if len(texts) == 0 {
		return nil
	}
	if err := s.awaitQuota(); err != nil {
		return err
	}
	if !s.LoggedIn() {
		return errLoggedOut
	}
	reports, err := s.produceEach(s.call, texts, s.spread)
	if err != nil {
		reports = slices.Repeat([]any{explain(err, s.PathValue("topic"))}, len(texts))
	}
	if err := s.send(reports); err != nil {
		return err
	}
	s.content.Release()
	return s.control.SetReadDeadline(time.Now().Add(streamReadMax))
}

// awaitQuota slows a stream down, where a single request would be refused.
func (s *stream) awaitQuota() error {
	wait := s.clients.throttle(quota{s.Principal, forWriting})
	if wait <= 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	defer context.AfterFunc(s.options.Stopping, cancel)()
	return retry.Sleep(ctx, wait)
}

func (s *stream) send(reports []any) error {
	_ = s.control.SetWriteDeadline(time.Now().Add(streamWriteMax)) // if it fails, so does the write
	if _, err := s.w.Write(lines(reports)); err != nil {
		return err
	}
	return s.control.Flush()
}
