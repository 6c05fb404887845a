package server

import (
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The key and version that test requests carry: Metadata v1, whose header is not
// flexible. The body is whatever the test's handler makes of it.
const (
	testKey     = 3
	testVersion = 1
	// unservedVersion is known to Kafka but not served by the test handler.
	unservedVersion = 2
)

// handlerFunc serves testKey and testVersion, and starts anything.
type handlerFunc func(ctx context.Context, r *Request) (Reply, error)

func (handlerFunc) Accepts(key, version int16) bool { return key == testKey && version == testVersion }

func (h handlerFunc) Start(ctx context.Context, r *Request) (Reply, error) { return h(ctx, r) }

// respond appends the response with the given body.
func respond(dst []byte, r *Request, body []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(r.CorrelationID)), body...)
}

// echo answers with the request's body.
func echo(_ context.Context, r *Request) (Reply, error) {
	return func(_ context.Context, dst []byte) ([]byte, error) { return respond(dst, r, r.Body), nil }, nil
}

// frame is a whole request with its length.
func frame(version int16, correlationID int32, body []byte) []byte {
	const clientID = "tester"
	b := make([]byte, 4, 4+10+len(clientID)+len(body))
	b = binary.BigEndian.AppendUint16(b, testKey)
	b = binary.BigEndian.AppendUint16(b, uint16(version))
	b = binary.BigEndian.AppendUint32(b, uint32(correlationID))
	b = binary.BigEndian.AppendUint16(b, uint16(len(clientID)))
	b = append(append(b, clientID...), body...)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

type response struct {
	correlationID int32
	body          []byte
}

func readResponse(r io.Reader) (response, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return response{}, err
	}
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(r, b); err != nil {
		return response{}, err
	}
	return response{int32(binary.BigEndian.Uint32(b)), b[4:]}, nil
}

// fixture is a running server.
type fixture struct {
	*Server
	log  *logtest.Buffer
	stop context.CancelFunc
	done chan struct{} // closed when Run has returned
	dial func(testing.TB) net.Conn
}

// start runs a server on 127.0.0.1 and stops it at the end of the test.
func start(t testing.TB, h Handler, change func(*Options)) *fixture {
	t.Helper()
	f := run(t, h, Listen{Name: "PLAINTEXT", Address: "127.0.0.1:0", Protocol: Plaintext}, change)
	addr := f.Addr("PLAINTEXT")
	f.dial = func(t testing.TB) net.Conn {
		t.Helper()
		return dialAddr(t, addr)
	}
	return f
}

// startPipe runs a server over net.Pipe, for tests in a synctest bubble.
func startPipe(t testing.TB, h Handler, change func(*Options)) *fixture {
	t.Helper()
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	f := run(t, h, Listen{Name: "PIPE", Protocol: Plaintext, Listener: l}, change)
	f.dial = func(t testing.TB) net.Conn {
		t.Helper()
		near, far := net.Pipe()
		l.conns <- far
		t.Cleanup(func() { _ = near.Close() })
		return near
	}
	return f
}

func run(t testing.TB, h Handler, l Listen, change func(*Options)) *fixture {
	t.Helper()
	f := &fixture{log: &logtest.Buffer{}, done: make(chan struct{})}
	o := Options{
		Listeners: []Listen{l}, Handler: h, Limits: DefaultLimits(),
		Logger: slog.New(slog.NewTextHandler(f.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	if change != nil {
		change(&o)
	}
	var err error
	if f.Server, err = New(o); err != nil {
		t.Fatal(err)
	}
	require.NoError(t, f.Bind(t.Context()))
	ctx, cancel := context.WithCancel(context.Background())
	f.stop = cancel
	go func() {
		defer close(f.done)
		if err := f.Run(ctx); err != nil {
			t.Errorf("Run: %v", err)
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-f.done
		if st := f.Stats(); st.RequestMemoryBytes != 0 || st.RequestMemoryWaiting != 0 || st.Connections != 0 {
			t.Errorf("after Run: %d bytes of request memory in use, %d waiting, %d connections; want none",
				st.RequestMemoryBytes, st.RequestMemoryWaiting, st.Connections)
		}
		if st := f.Stats(); st.ResponseMemoryBytes != 0 || st.ResponseMemoryWaiting != 0 {
			t.Errorf("after Run: %d bytes of memory for answers in use, %d waiting; want none", st.ResponseMemoryBytes,
				st.ResponseMemoryWaiting)
		}
	})
	return f
}

type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe", Net: "pipe"} }

func mustWrite(t testing.TB, w io.Writer, b []byte) {
	t.Helper()
	if _, err := w.Write(b); err != nil {
		t.Fatalf("write: %v", err)
	}
}

func mustRead(t testing.TB, r io.Reader, correlationID int32) []byte {
	t.Helper()
	got, err := readResponse(r)
	if err != nil {
		t.Fatalf("read response %d: %v", correlationID, err)
	}
	if got.correlationID != correlationID {
		t.Fatalf("got response %d, want %d", got.correlationID, correlationID)
	}
	return got.body
}

// awaitClose waits until the server closes the connection, and returns what it
// sent before.
func awaitClose(t testing.TB, r io.Reader) []byte {
	t.Helper()
	b, err := io.ReadAll(r)
	if ne, ok := err.(net.Error); ok && ne.Timeout() {
		t.Fatal("the connection was not closed")
	}
	return b
}

// wantClosed checks why connections ended, once the server has stopped.
func (f *fixture) wantClosed(t testing.TB, r CloseReason, want int64) {
	t.Helper()
	f.stopAndWait()
	if got := f.Stats().Closed[r]; got != want {
		t.Errorf("%d connections ended for %q, want %d; log:\n%s", got, r, want, f.log)
	}
}

func (f *fixture) wantLog(t testing.TB, parts ...string) {
	t.Helper()
	for line := range strings.Lines(f.log.String()) {
		all := true
		for _, p := range parts {
			all = all && strings.Contains(line, p)
		}
		if all {
			return
		}
	}
	t.Errorf("no log line has all of %q:\n%s", parts, f.log)
}

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// replyFunc returns a handler that does all its work in the Reply.
func replyFunc(reply func(ctx context.Context, r *Request, dst []byte) ([]byte, error)) Handler {
	return handlerFunc(func(_ context.Context, r *Request) (Reply, error) {
		return func(ctx context.Context, dst []byte) ([]byte, error) { return reply(ctx, r, dst) }, nil
	})
}

// replyAfter returns a handler that sends empty responses once release is closed.
func replyAfter(release <-chan struct{}) Handler {
	return replyFunc(func(_ context.Context, r *Request, dst []byte) ([]byte, error) {
		<-release
		return respond(dst, r, nil), nil
	})
}

// roundTrip sends an empty request and reads its response.
func roundTrip(t testing.TB, c io.ReadWriter, correlationID int32) {
	t.Helper()
	mustWrite(t, c, frame(testVersion, correlationID, nil))
	mustRead(t, c, correlationID)
}

func wantEOF(t testing.TB, r io.Reader) {
	t.Helper()
	if _, err := r.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("read: %v, want EOF", err)
	}
}

func (f *fixture) stopAndWait() {
	f.stop()
	<-f.done
}

// replyNever returns a handler whose replies wait until their context ends, and report its cause.
func replyNever(cause chan<- error) Handler {
	return replyFunc(func(ctx context.Context, _ *Request, _ []byte) ([]byte, error) {
		<-ctx.Done()
		cause <- context.Cause(ctx)
		return nil, ctx.Err()
	})
}

// echoAfter returns a handler that calls start with each request, and then echoes it.
func echoAfter(start func(*Request)) Handler {
	return handlerFunc(func(ctx context.Context, r *Request) (Reply, error) {
		start(r)
		return echo(ctx, r)
	})
}

// writeRequests sends n empty requests, with the correlation ids 0 to n-1.
func writeRequests(t testing.TB, w io.Writer, n int32) {
	t.Helper()
	for i := range n {
		mustWrite(t, w, frame(testVersion, i, nil))
	}
}

// readResponses reads the responses with the correlation ids 0 to n-1.
func readResponses(t testing.TB, r io.Reader, n int32) {
	t.Helper()
	for i := range n {
		mustRead(t, r, i)
	}
}
