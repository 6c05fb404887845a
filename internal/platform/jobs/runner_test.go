package jobs

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAJobIsCancelledOnlyIfNobodyPollsAndItMayStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(t.Context(), Options[*atomic.Bool]{AbandonAfter: 10 * time.Second, MustFinish: (*atomic.Bool).Load})
		defer r.Close()
		var mustFinish, cancelled atomic.Bool
		id, err := r.Start(&mustFinish, 1, func(ctx context.Context) error {
			<-ctx.Done()
			cancelled.Store(true)
			return nil
		})
		require.NoError(t, err)
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
			status, found := r.Poll(ctx, id)
			cancel()
			if !found || status.Done {
				t.Fatalf("a polled job has ended: %+v", status)
			}
		}
		mustFinish.Store(true)
		time.Sleep(time.Minute)
		if got, _ := r.Find((*atomic.Bool).Load); got != id || cancelled.Load() {
			t.Fatal("a job that must finish was abandoned")
		}
		mustFinish.Store(false)
		time.Sleep(11 * time.Second)
		if _, found := r.Poll(t.Context(), id); found || !cancelled.Load() {
			t.Error("an abandoned job goes on")
		}
	})
}

func TestAResultIsEitherPolledOnceOrKeptUntilItsPlaceIsNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, keep := range []bool{false, true} {
			r := New(t.Context(), Options[int]{AbandonAfter: time.Minute, KeepResults: keep})
			defer r.Close()
			fail := func(context.Context) error { return io.EOF }
			id, err := r.Start(7, 1, fail)
			require.NoError(t, err)
			if status, _ := r.Poll(t.Context(), id); status != (Status[int]{Job: 7, Done: true, Err: io.EOF}) {
				t.Errorf("keep %t: %+v", keep, status)
			}
			if _, found := r.Poll(t.Context(), id); found != keep {
				t.Errorf("keep %t: found again: %t", keep, found)
			}
			_, err = r.Start(8, 1, fail)
			require.NoError(t, err)
			synctest.Wait()
			if _, err := r.Start(9, 1, fail); (err == nil) != keep {
				t.Errorf("keep %t: a start beside an unpolled result: %v", keep, err)
			}
		}
	})
}

func TestARunningJobKeepsItsPlaceAndCloseWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(t.Context(), Options[int]{AbandonAfter: time.Minute, KeepResults: true})
		returned := false
		work := func(ctx context.Context) error {
			<-ctx.Done()
			time.Sleep(time.Second)
			returned = true
			return nil
		}
		_, err := r.Start(1, 1, work)
		require.NoError(t, err)
		if _, err := r.Start(2, 1, work); !errors.Is(err, FullError{Jobs: 1}) {
			t.Errorf("a start beyond the limit: %v", err)
		}
		r.Close()
		if _, err := r.Start(3, 1, work); !errors.Is(err, ErrStopped) || !returned {
			t.Errorf("after Close: %v, returned: %t", err, returned)
		}
	})
}
