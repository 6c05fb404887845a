package memory

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const mib = 1 << 20

// later returns the result of a function once it has one, and nil while it waits.
func later(f func() error) (result func() *error) {
	done := make(chan error, 1)
	go func() { done <- f() }()
	synctest.Wait()
	return func() *error {
		synctest.Wait()
		if len(done) == 0 {
			return nil
		}
		return new(<-done)
	}
}

func expect(t *testing.T, result *error, status int) {
	t.Helper()
	if result == nil || rest.StatusOf(*result) != status || status == 0 && *result != nil {
		t.Fatalf("want status %d: %v", status, result)
	}
}

func TestAUserWaitsAloneForItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, b := t.Context(), NewBudget(64*mib)
		first, second, third, bob := b.Account("ann"), b.Account("ann"), b.Account("ann"), b.Account("bob")
		require.NoError(t, first.Set(ctx, 1, 30*mib))
		require.NoError(t, second.Set(ctx, 1, 30*mib))
		waits := later(func() error { return third.Set(ctx, 1, 30*mib) })
		require.NoError(t, bob.Set(Now(), 1, 30*mib))
		require.NoError(t, b.Account("ann").Set(Now(), 1, SmallBytesMax))
		if s := b.Stats(); waits() != nil || s.Bytes != 90*mib || s.Waiting != 1 {
			t.Fatalf("%+v", s)
		}
		first.Release()
		bob.Drop(1)
		expect(t, waits(), 0)
		expect(t, new(first.Set(ctx, 1, 30*mib)), 503)
		expect(t, new(bob.Set(ctx, 1, 97*mib)), 413)
		second.Release()
		third.Release()
		require.NoError(t, bob.Set(Now(), 1, 96*mib))
		bob.Release()
		if s := b.Stats(); s != (Stats{UserBytesMax: 64 * mib, Refused: 2}) {
			t.Errorf("%+v", s)
		}
	})
}

func TestRequestsDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, b := t.Context(), NewBudget(64*mib)
		first, second := b.Account("ann"), b.Account("ann")
		require.NoError(t, first.Set(ctx, 1, 30*mib))
		require.NoError(t, second.Set(ctx, 1, 30*mib))
		older := later(func() error { return first.Fork().Set(ctx, 2, 60*mib) })
		expect(t, later(func() error { return second.Set(ctx, 2, 60*mib) })(), 503)
		second.Release()
		expect(t, older(), 0)
	})
}

func TestWhatDoesNotFitIsBuiltAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, builds := NewBudget(64*mib), 0
		other := b.Account("ann")
		require.NoError(t, other.Set(t.Context(), 1, 60*mib))
		time.AfterFunc(time.Second, other.Release)
		got, err := Build(t.Context(), b.Account("ann"), 1, func() (int, int) { builds++; return builds, 10 * mib })
		if err != nil || got != 2 || b.Stats().Bytes != 10*mib {
			t.Errorf("%d, %v, %+v", got, err, b.Stats())
		}
	})
}

func TestEachUserGetsHalfOfTheFreeTurns(t *testing.T) {
	turns := NewTurns(8)
	for i, user := range []string{"ann", "bob", "cy", "di"} {
		n := 0
		for turns.TryTake(user) != nil {
			n++
		}
		if n != 8>>i {
			t.Errorf("%s has %d", user, n)
		}
	}
}

func TestAResponseIsCountedBeforeItsSizeIsKnownToTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(4 * mib)
		other, own := b.Account("ann"), b.Account("ann")
		// fetch returns a connection on which a response of that size follows a small one, and the result of reading both.
		fetch := func(size int) (net.Conn, func() *error) {
			near, far := net.Pipe()
			t.Cleanup(func() { far.Close() })
			sent := slices.Concat([]byte{0, 0, 0, 1, 7}, binary.BigEndian.AppendUint32(nil, uint32(size)), make([]byte, size))
			go func() { _, _ = far.Read(make([]byte, 6)); _, _ = far.Write(sent) }()
			dial := func(context.Context, string, string) (net.Conn, error) { return near, nil }
			conn, _ := own.Counting(client.Options{Dial: dial}).Dial(t.Context(), "", "")
			_, _ = conn.Write([]byte{0, 0, 0, 2, 0, 1})
			return conn, later(func() error {
				got := make([]byte, len(sent))
				if _, err := io.ReadFull(conn, got); err != nil || slices.Equal(got, sent) {
					return err
				}
				return errors.New("other bytes have arrived")
			})
		}
		require.NoError(t, other.Set(t.Context(), 1, 4*mib))
		conn, result := fetch(mib)
		require.NoError(t, conn.SetReadDeadline(time.Now()))
		if err := result(); err == nil || !errors.Is(*err, os.ErrDeadlineExceeded) {
			t.Fatalf("a cancelled request: %v", err)
		}
		conn, result = fetch(mib)
		if result() != nil {
			t.Fatal("it has not waited")
		}
		other.Release()
		expect(t, result(), 0)
		held := b.Stats().Bytes
		require.NoError(t, conn.Close())
		if held != mib || b.Stats().Bytes != 0 {
			t.Errorf("%d, and then %+v", held, b.Stats())
		}
		_, result = fetch(7 * mib)
		if err := *result(); !errors.As(err, new(scan.RefusedError)) || rest.StatusOf(err) != 413 {
			t.Error(err)
		}
	})
}
