package server

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

const mebibyte = 1 << 20

// large answers each request with a mebibyte, and counts ten for it while it is made.
func large(_ context.Context, r *Request) (Reply, error) {
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		if err := r.ReserveAnswer(ctx, 10*mebibyte); err != nil {
			return nil, err
		}
		return respond(r.Grow(dst, mebibyte), r, make([]byte, mebibyte-100)), nil
	}, nil
}

// room has the server count n mebibytes of answers at most.
func room(n int64) func(*Options) {
	return func(o *Options) { o.Limits.RequestMemoryBytesMax = n * mebibyte * answersShare }
}

// An answer holds what it takes until its client has read it, and no more.
func TestLargeAnswersAreCountedUntilTheyAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(large), room(20))
		c := f.dial(t)
		mustWrite(t, c, frame(testVersion, 1, nil))
		synctest.Wait()
		if n := f.Stats().AnswerMemoryBytes; n < mebibyte || n > 2*mebibyte {
			t.Errorf("%d bytes are counted of an answer that is there and not read", n)
		}
		mustRead(t, c, 1)
		synctest.Wait()
		if n := f.Stats().AnswerMemoryBytes; n != 0 {
			t.Errorf("%d bytes are counted of an answer that was read", n)
		}
	})
}

// A client that does not read what it has asked for loses its connection when others wait for the
// memory, and not before.
func TestWhoDoesNotReadHoldsNobodyUpForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(large), func(o *Options) {
			room(5)(o)
			o.Limits.WriteStallMax = time.Hour
		})
		deaf, next := f.dial(t), f.dial(t)
		mustWrite(t, deaf, frame(testVersion, 1, nil))
		time.Sleep(time.Minute)
		if n := f.Stats().Connections; n != 2 {
			t.Fatalf("%d connections while nobody waits", n)
		}
		mustWrite(t, next, frame(testVersion, 1, nil))
		took(t, 0, 0, func() { mustRead(t, next, 1) })
		mustClose(t, deaf)
		f.wantClosed(t, ClosedSlowReader, 1)
		f.wantLog(t, "level=INFO", "others wait for the memory")
	})
}

// One who waits goes away, and leaves nothing behind.
func TestWhoWaitsForMemoryMayGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(large), func(o *Options) {
			room(5)(o)
			o.Limits.WriteStallMax = time.Hour
		})
		first, second := f.dial(t), f.dial(t)
		mustWrite(t, first, frame(testVersion, 1, nil))
		synctest.Wait()
		mustWrite(t, second, frame(testVersion, 1, nil))
		synctest.Wait()
		if n := f.Stats().AnswerMemoryWaiting; n != 1 {
			t.Fatalf("%d wait", n)
		}
		_ = second.Close()
		time.Sleep(halfClosedMax)
		synctest.Wait()
		if n := f.Stats().AnswerMemoryWaiting; n != 0 {
			t.Errorf("%d wait after the client has gone", n)
		}
		_, _ = io.CopyN(io.Discard, first, mebibyte)
	})
}
