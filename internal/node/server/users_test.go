package server

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// withUsers makes the listener one of SASL whose clients say "I am NAME". h gets all other requests. The administrator is root.
func withUsers(h handlerFunc, change func(*Limits)) func(*Options) {
	return func(o *Options) {
		o.Limits.IsAdministrator = func(c *ConnInfo) bool { return c.Principal.Name == "root" }
		o.Listeners[0].Protocol = SASLPlaintext
		o.Listeners[0].Login = func() Handler {
			return handlerFunc(func(ctx context.Context, r *Request) (Reply, error) {
				name, ok := strings.CutPrefix(string(r.Body[:min(len(r.Body), 20)]), "I am ")
				if !ok {
					return h(ctx, r)
				}
				r.Authenticate(model.Principal{Type: "User", Name: name}, "", "PLAIN", false)
				return echo(ctx, r)
			})
		}
		change(&o.Limits)
	}
}

// logIn returns a user's connection, or nil if it is refused.
func (f *fixture) logIn(t *testing.T, name string) net.Conn {
	t.Helper()
	c := f.dial(t)
	_, _ = c.Write(frame(testVersion, 1, []byte("I am "+name))) // the read fails too
	if _, err := readResponse(c); err != nil {
		return nil
	}
	return c
}

// logInAll opens connections of a user who is no administrator, until one is refused.
func (f *fixture) logInAll(t *testing.T, name string) (all []net.Conn) {
	t.Helper()
	for c := f.logIn(t, name); c != nil; c = f.logIn(t, name) {
		all = append(all, c)
	}
	return all
}

func (f *fixture) connectionsOf(name string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.users[userKey{model.Principal{Type: "User", Name: name}, name == "root"}].connections
}

func TestUsersShareEveryLimitOfConnections(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Limits)
		want   CloseReason
	}{
		"all":      {func(l *Limits) { l.ConnectionsMax = 42 }, RefusedConnections},
		"listener": {func(l *Limits) { l.Listeners = map[string]ListenerAdmission{"PLAINTEXT": {ConnectionsMax: 42}} }, RefusedConnections},
		"address":  {func(l *Limits) { l.ConnectionsPerIPMax = 42 }, RefusedPerIP},
		"files":    {func(l *Limits) { l.ConnectionsForFiles = func() int { return 42 + 6 } }, RefusedFiles},
		"memory":   {func(l *Limits) { l.MemoryBytes = 42 * busyConnectionBytes }, RefusedMemory},
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t, handlerFunc(echo), withUsers(echo, c.change))
			// The administrator gets administratorBonus more than the others, and nobody gets all.
			const rootLogins = 30
			for _, u := range []struct {
				name string
				want int
			}{{"alice", 42}, {"bob", 21}, {"root", 24}, {"carol", 6}} {
				if u.name != "root" {
					f.logInAll(t, u.name)
				}
				for i := 0; u.name == "root" && i < rootLogins; i++ {
					if f.logIn(t, u.name) == nil {
						t.Fatalf("root's login %d is refused", i)
					}
				}
				if got := f.connectionsOf(u.name); got != u.want {
					t.Errorf("%s has %d connections, want %d", u.name, got, u.want)
				}
			}
			f.wantClosed(t, c.want, 3)
			f.wantClosed(t, ClosedForOtherUser, 21+rootLogins+6)
			if len(f.mu.scopes)+len(f.mu.users)+f.mu.unauthenticated.Len() != 0 {
				t.Errorf("%v and %v are left", f.mu.scopes, f.mu.users)
			}
		})
	}
}

func TestAdministratorGetsInWhereEachUserHasOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withUsers(echo, func(*Limits) {}))
		for _, name := range []string{"a", "b", "c", "d"} {
			f.logIn(t, name)
		}
		f.SetAdmission(Admission{ConnectionsMax: 2}) // fewer than are open
		if f.logIn(t, "e") != nil || f.logIn(t, "root") == nil {
			t.Error("only the administrator should get in")
		}
	})
}

func TestAdministratorGetsInWhereApplicationsUseItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withUsers(echo, func(l *Limits) { l.ConnectionsMax = 2 }))
		oldest := f.logIn(t, "root")
		time.Sleep(time.Second)
		second := f.logIn(t, "root")
		say(t, f.logIn(t, "root"), "")
		awaitClose(t, oldest)
		say(t, second, "")
	})
}

func TestIdleConnectionGivesWayFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		f := startPipe(t, handlerFunc(echo), withUsers(replyAfter(release).Start, func(l *Limits) { l.ConnectionsMax = 2 }))
		all := f.logInAll(t, "alice")
		time.Sleep(time.Second)
		say(t, all[1], "I am alice") // which is no second connection
		writeRequests(t, all[0], 1)
		synctest.Wait()
		f.logIn(t, "bob")
		awaitClose(t, all[1])
		close(release)
		readResponses(t, all[0], 1)
	})
}

func TestAddressWithALimitOfZeroGetsNoLogin(t *testing.T) {
	f := start(t, handlerFunc(echo), withUsers(echo, func(l *Limits) {
		l.ConnectionsPerIPOverrides = map[netip.Addr]int{netip.MustParseAddr("127.0.0.1"): 0}
	}))
	awaitClose(t, f.dial(t))
	f.wantClosed(t, RefusedPerIP, 1)
}

// Connections that never log in give way, and those that keep coming leave a client the time to log in.
func TestLoginOutlastsNewerConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withUsers(echo, func(l *Limits) { l.ConnectionsForFiles = func() int { return 16 } }))
		known := f.logIn(t, "alice")
		for range 100 {
			f.dial(t)
		}
		slow := f.dial(t)
		say(t, slow, "")
		for range 100 {
			f.dial(t)
		}
		say(t, slow, "I am root")
		say(t, known, "")
		for range 100 {
			say(t, f.dial(t), "")
		}
		synctest.Wait()
		if n := f.OpenConnections(); n != 16 {
			t.Errorf("%d connections are open, want 16", n)
		}
		if f.logIn(t, "root") == nil {
			t.Error("the administrator is refused")
		}
	})
}

// sendPart sends a frame without its last byte.
func sendPart(c net.Conn, bytes int) {
	whole := frame(testVersion, 1, make([]byte, bytes))
	go func() { _, _ = c.Write(whole[:len(whole)-1]) }() // until the connection is closed
}

func TestUnfinishedFramesOfOneUserDoNotDelayAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withUsers(echo, func(l *Limits) { l.RequestMemoryBytesMax = 8 * mebibyte }))
		for i := range 40 {
			sendPart(f.logIn(t, "alice"), mebibyte>>(i%5))
		}
		for range 400 {
			mustWrite(t, f.logIn(t, "alice"), binary.BigEndian.AppendUint32(nil, firstBufferBytesMax))
		}
		synctest.Wait()
		if f.Stats().RequestMemoryWaiting == 0 {
			t.Fatal("nothing waits")
		}
		bob := f.logIn(t, "bob")
		took(t, 0, 0, func() { say(t, bob, ""); say(t, bob, strings.Repeat("x", 300<<10)) })
	})
}

func TestOverdraftIsTakenAwayForAnotherUser(t *testing.T) {
	for holder, want := range map[string]time.Duration{"alice": overdraftWaitMax, "root": 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			f := startPipe(t, handlerFunc(echo), withUsers(echo, func(l *Limits) {
				l.RequestMemoryBytesMax, l.FrameStallMax = mebibyte, 20*time.Second
			}))
			sendPart(f.logIn(t, holder), 2*mebibyte)
			synctest.Wait()
			sendPart(f.logIn(t, holder), 2*mebibyte) // has waited for longer than bob, and comes after him
			synctest.Wait()
			bob := f.logIn(t, "bob")
			took(t, want, want, func() { say(t, bob, strings.Repeat("x", 2*mebibyte)) })
		})
	}
}

// fetchRecords responds with 1 MiB of records.
func fetchRecords(_ context.Context, r *Request) (Reply, error) {
	return func(ctx context.Context, dst []byte) ([]byte, error) {
		memory := r.RecordMemory()
		r.OnWritten = func() { memory.Release(memory.Held()) }
		if err := memory.Reserve(ctx, mebibyte); err != nil {
			return nil, err
		}
		return respond(dst, r, make([]byte, mebibyte)), nil
	}, nil
}

func TestUnreadRecordsDelayOnlyTheirUserAndNotForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withUsers(fetchRecords, func(l *Limits) { l.RequestMemoryBytesMax = 8 * mebibyte }))
		for range 6 {
			writeRequests(t, f.logIn(t, "alice"), 1)
		}
		synctest.Wait()
		if st := f.Stats(); st.ResponseMemoryBytes != 5*mebibyte || st.ResponseMemoryWaiting != 1 {
			t.Errorf("%d bytes are held and %d wait, want half of the budget, the head, and 1", st.ResponseMemoryBytes, st.ResponseMemoryWaiting)
		}
		alice, bob := f.logIn(t, "alice"), f.logIn(t, "bob")
		took(t, 0, 0, func() { say(t, bob, "") })
		took(t, responseCheckInterval, responseCheckInterval, func() { say(t, alice, "") })
	})
}

func TestDecodedRequestsAreCountedAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		f := startPipe(t, handlerFunc(func(ctx context.Context, r *Request) (Reply, error) {
			if err := r.ReserveDecoded(int(r.CorrelationID) * mebibyte); err != nil {
				return nil, err
			}
			return replyAfter(release).Start(ctx, r)
		}), func(o *Options) { o.Limits.MemoryBytes, o.Limits.RequestMemoryBytesMax = 40*mebibyte, 10*mebibyte })
		small, large, beyond := f.dial(t), f.dial(t), f.dial(t)
		mustWrite(t, small, frame(testVersion, 1, nil))
		synctest.Wait() // after the large one, it would wait for room
		mustWrite(t, large, frame(testVersion, 10, make([]byte, 5000)))
		mustWrite(t, beyond, frame(testVersion, 11, nil))
		awaitClose(t, beyond)
		synctest.Wait()
		if n := f.Stats().RequestMemoryBytes; n != 11*mebibyte+9<<10 {
			t.Errorf("%d bytes are counted", n)
		}
		close(release)
		mustRead(t, small, 1)
		mustRead(t, large, 10)
		f.wantLog(t, "request too large", "the decoded request would take 11 MiB, and this node has 10 MiB for one")
	})
}

func TestResponseBeyondTheNodesMemoryClosesTheConnection(t *testing.T) {
	f := start(t, handlerFunc(large), func(o *Options) { o.Limits.MemoryBytes, o.Limits.RequestMemoryBytesMax = 18*mebibyte, 4*mebibyte })
	c := f.dial(t)
	writeRequests(t, c, 1)
	awaitClose(t, c)
	f.wantClosed(t, ClosedTooLarge, 1)
}
