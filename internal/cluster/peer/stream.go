package peer

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/chronik/chronik/internal/platform/sendfile"
)

// Stream is a dedicated, full-duplex connection for frames of bulk data. Read, Write and Close may be called
// concurrently with each other, but Read and Write each by one goroutine at a time.
type Stream struct {
	n      *Network
	conn   net.Conn
	peer   Hello
	reader *frameReader
	closed chan struct{}
	once   sync.Once
	rest   chan struct{} // capacity 1: TryWrite has left bytes for keepAlive to flush

	// writing orders the frames and the heartbeats.
	writing struct {
		sync.Mutex
		*frameWriter
		*heartbeatTimer
	}
}

// newStream takes over a connection whose handshake is done.
func (n *Network) newStream(conn net.Conn, peer Hello) (*Stream, error) {
	s := &Stream{
		n: n, conn: conn, peer: peer, reader: newFrameReader(conn, StreamFrameBytesMax), closed: make(chan struct{}),
		rest: make(chan struct{}, 1),
	}
	s.writing.frameWriter, s.writing.heartbeatTimer = newFrameWriter(conn), newHeartbeatTimer()
	if !n.spawn(s.keepAlive) {
		n.drop(conn)
		return nil, ErrStopped
	}
	return s, nil
}

// serveStream runs an accepted stream until it ends.
func (n *Network) serveStream(ctx context.Context, conn net.Conn, from Hello) {
	if err := n.sendAcceptance(conn, &from); err != nil {
		n.logger.Debug("a connection to the cluster port was closed", "node", from.Node, "err", err)
		return
	}
	n.redialNow(from.Node)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := n.newStream(conn, from)
	if err != nil {
		return
	}
	defer s.Close()
	n.o.Handler.Stream(ctx, from, s)
}

// Peer returns the other side's Hello.
func (s *Stream) Peer() Hello { return s.peer }

// Read returns the next frame, in buf if its capacity suffices; heartbeats are skipped. It has to be called
// continuously, since only a reader notices that nothing has arrived for readTimeout. At the end of the stream it
// returns io.EOF. After an error the stream is unusable.
func (s *Stream) Read(buf []byte) (frame []byte, err error) {
	for {
		h, err := s.reader.header()
		switch {
		case err != nil:
			return nil, err
		case h.typ == frameData:
			return s.reader.body(h, buf)
		case h.typ != frameHeartbeat:
			return nil, fmt.Errorf("%w: type %d on a stream", errFrame, h.typ)
		}
	}
}

// Write writes the parts as one frame, and flushes it. After an error the stream is unusable.
func (s *Stream) Write(parts ...[]byte) error {
	h := header{typ: frameData}
	for _, p := range parts {
		h.body += len(p)
	}
	if h.body > StreamFrameBytesMax {
		return fmt.Errorf("%w: a frame of %d bytes", ErrTooLarge, h.body)
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	s.writing.wrote()
	if err := s.writing.frame(h, parts...); err != nil {
		return err
	}
	return s.writing.flush()
}

// SendsFiles reports whether WriteWithFiles may be called, which needs a plain connection.
func (s *Stream) SendsFiles() bool { return s.writing.socket != nil }

// WriteWithFiles writes one frame: these bytes, with ranges of files inserted into them. After an error the stream
// is unusable.
func (s *Stream) WriteWithFiles(frame []byte, files []sendfile.Insert) error {
	h := header{typ: frameData, body: len(frame)}
	for _, f := range files {
		h.body += int(f.Length)
	}
	if h.body > StreamFrameBytesMax {
		return fmt.Errorf("%w: a frame of %d bytes", ErrTooLarge, h.body)
	}
	s.writing.Lock()
	defer s.writing.Unlock()
	s.writing.wrote()
	return s.writing.frameWithFiles(h, frame, files)
}

// TryWrite writes one frame if that needs no waiting, and reports whether it has. It declines if the frame is
// large, another one is being written, or the connection is not a plain socket. It may be called concurrently with
// all other methods.
func (s *Stream) TryWrite(frame []byte) bool {
	if len(frame) > copiedMax || !s.writing.TryLock() {
		return false
	}
	defer s.writing.Unlock()
	if s.writing.raw == nil || len(s.writing.buf) > 0 {
		return false
	}
	s.writing.wrote()
	if s.writing.frame(header{typ: frameData, body: len(frame)}, frame) != nil {
		return false
	}
	if !s.writing.tryFlush() {
		signal(s.rest)
	}
	return true
}

// Close ends the stream.
func (s *Stream) Close() {
	s.once.Do(func() {
		close(s.closed)
		s.n.drop(s.conn)
	})
}

// keepAlive writes heartbeats and what TryWrite has left unwritten, until the stream is closed or fails.
func (s *Stream) keepAlive(ctx context.Context) {
	defer s.writing.stop()
	for {
		select {
		case <-s.rest:
			if s.flush() != nil {
				s.n.drop(s.conn) // which makes Read fail
				return
			}
		case <-s.writing.due():
			s.writing.rearm()
			if s.heartbeat() != nil {
				s.n.drop(s.conn) // which makes Read fail
				return
			}
		case <-s.closed:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *Stream) flush() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.writing.flush()
}

func (s *Stream) heartbeat() error {
	if !s.writing.TryLock() {
		return nil // a frame is being written
	}
	defer s.writing.Unlock()
	if !s.writing.needed() {
		return nil
	}
	if err := s.writing.frame(header{typ: frameHeartbeat}); err != nil {
		return err
	}
	return s.writing.flush()
}

// ShardsMax is how many streams a node may have to another.
const ShardsMax = 8

// Shard says which of several streams between two nodes a stream is. The zero value stands for the only one.
type Shard struct{ Index, Count uint8 }

func (s Shard) valid() bool { return s == Shard{} || s.Index < s.Count && s.Count <= ShardsMax }
