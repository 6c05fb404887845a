package server

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// withLogin makes the listener one of SASL, whose clients say "right" or "wrong". They are answered
// with their principal's name.
func withLogin(o *Options) {
	o.Listeners[0].Protocol = SASLPlaintext
	o.Listeners[0].Login = func() Handler {
		return handlerFunc(func(_ context.Context, r *Request) (Reply, error) {
			switch string(r.Body) {
			case "right":
				r.Authenticate(model.Principal{Type: "User", Name: "alice"}, "", "PLAIN", false)
			case "wrong":
				r.Reject(errors.New("wrong password"))
			}
			return func(_ context.Context, dst []byte) ([]byte, error) {
				return respond(dst, r, []byte(r.Conn.Principal.Name)), nil
			}, nil
		})
	}
}

func say(t *testing.T, c net.Conn, words string) string {
	t.Helper()
	mustWrite(t, c, frame(testVersion, 1, []byte(words)))
	return string(mustRead(t, c, 1))
}

func TestAFailedLoginIsAnsweredLateAndEndsTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withLogin)
		c, delay := f.dial(t), f.limits.FailedAuthenticationDelay
		took(t, delay, delay, func() { say(t, c, "wrong") })
		took(t, lingerMax, lingerMax, func() { awaitClose(t, c) })
		synctest.Wait()
		f.wantClosed(t, ClosedLoginFailed, 1)
	})
}

func TestLoginTimeAndFramesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withLogin)
		known, silent, talkative, large := f.dial(t), f.dial(t), f.dial(t), f.dial(t)
		say(t, known, "right")
		for range loginFramesMax {
			say(t, talkative, "")
		}
		mustWrite(t, talkative, binary.BigEndian.AppendUint32(nil, 100))
		mustWrite(t, large, binary.BigEndian.AppendUint32(nil, uint32(f.limits.FirstFrameBytesMax+1)))
		took(t, 0, 0, func() { awaitClose(t, talkative); awaitClose(t, large) })
		took(t, f.limits.LoginMax, f.limits.LoginMax, func() { awaitClose(t, silent) })
		synctest.Wait()
		if who := say(t, known, strings.Repeat("x", f.limits.FirstFrameBytesMax)); who != "alice" {
			t.Errorf("the principal is %s", who)
		}
	})
}

func TestStalledLoginsDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), func(o *Options) {
			withLogin(o)
			o.Limits.RequestMemoryBytesMax = 64 << 10
		})
		for i := range 100 {
			mustWrite(t, f.dial(t), binary.BigEndian.AppendUint32(nil, uint32(smallLoginBytesMax+i%2)))
		}
		synctest.Wait()
		c := f.dial(t)
		took(t, 0, 0, func() { say(t, c, "right"); say(t, c, ""); say(t, c, strings.Repeat("x", 10_000)) })
	})
}

func TestAMutedConnectionIsAnsweredAtOnceAndReadLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mute = 5 * time.Minute // longer than a frame may stall
		f := startPipe(t, muting(mute), nil)
		c := f.dial(t)
		took(t, 0, 0, func() { say(t, c, "") })
		took(t, mute, mute, func() { say(t, c, "") })
	})
}

func TestAConnectionThatIsMutedForLongEndsAsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, muting(time.Hour), nil)
		c := f.dial(t)
		say(t, c, "")
		mustWrite(t, c, binary.BigEndian.AppendUint32(nil, 100))
		took(t, f.limits.IdleMax, f.limits.IdleMax, func() { awaitClose(t, c) })
	})
}

func muting(d time.Duration) Handler {
	return echoAfter(func(r *Request) { r.Mute(d) })
}
