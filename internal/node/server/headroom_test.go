package server

import (
	"math"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/platform/headroom"
)

// testMemoryBytes always allows 8 connections.
const testMemoryBytes = 8 * busyConnectionBytes

func withMemory(l *Limits) { l.MemoryBytes = testMemoryBytes }

func memoryUsed(percent int64) headroom.Memory {
	return headroom.Memory{LimitBytes: testMemoryBytes, UsedBytes: testMemoryBytes / 100 * percent}
}

func TestConnectionsAreTakenWhileTheMemoryHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), withUsers(echo, withMemory))
		bob := f.logIn(t, "bob")
		f.FitConnections(memoryUsed(10))
		alice := f.logInAll(t, "alice")
		if len(alice) != 25 {
			t.Fatalf("alice has %d connections", len(alice))
		}
		synctest.Wait()
		f.wantLog(t, "too little memory for more connections", "set max.connections")
		time.Sleep(time.Second)
		say(t, alice[0], "")
		for _, step := range []struct {
			percent int64
			want    int
		}{{79, 25}, {90, 17}, {200, 7}} {
			hasSurplus := f.FitConnections(memoryUsed(step.percent))
			if got := f.connectionsOf("alice"); got != step.want || hasSurplus != (got > 7) {
				t.Errorf("with %d%% in use, alice has %d connections, want %d", step.percent, got, step.want)
			}
		}
		say(t, bob, "")
		say(t, alice[0], "")
		say(t, f.logIn(t, "root"), "")
	})
}

func TestALimitThatIsSetWinsOverTheMemory(t *testing.T) {
	own := func(listener string, most int) Admission {
		return Admission{ConnectionsMax: math.MaxInt32, Listeners: map[string]ListenerAdmission{listener: {ConnectionsMax: most}}}
	}
	for _, c := range []struct {
		Admission
		want int
	}{{Admission{ConnectionsMax: 30}, 30}, {own("PIPE", 30), 30}, {own("PIPE", math.MaxInt32), 8}, {own("OTHER", 30), 8}} {
		synctest.Test(t, func(t *testing.T) {
			f := startPipe(t, handlerFunc(echo), withUsers(echo, withMemory))
			c.ConnectionsPerIPMax = math.MaxInt32
			f.SetAdmission(c.Admission)
			f.logInAll(t, "alice")
			f.FitConnections(memoryUsed(200))
			if got := f.connectionsOf("alice"); got != c.want {
				t.Errorf("%+v: %d connections, want %d", c.Admission, got, c.want)
			}
		})
	}
}

func TestAnIdleConnectionGivesWayOnlyInAShortage(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*Limits)
		givesWay bool
	}{
		"memory":  {withMemory, true},
		"files":   {func(l *Limits) { l.ConnectionsForFiles = func() int { return 8 } }, true},
		"setting": {func(l *Limits) { l.ConnectionsMax = 8 }, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startPipe(t, handlerFunc(echo), func(o *Options) { c.change(&o.Limits) })
				var all []net.Conn
				for i := range 8 {
					all = append(all, f.dial(t))
					roundTrip(t, all[i], 1)
				}
				awaitClose(t, f.dial(t))
				time.Sleep(replacedIdleMin)
				for _, used := range all[1:] {
					roundTrip(t, used, 2)
				}
				if c.givesWay {
					roundTrip(t, f.dial(t), 1)
					awaitClose(t, all[0])
				}
				awaitClose(t, f.dial(t))
			})
		})
	}
}

func TestAnIdleConnectionHasNoWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startPipe(t, handlerFunc(echo), nil)
		c := f.dial(t)
		for range 2 {
			for i := range int32(bufferAfterRequests + 1) {
				roundTrip(t, c, i)
			}
			synctest.Wait()
			busy := serverGoroutines()
			time.Sleep(restAfter)
			synctest.Wait()
			if idle := serverGoroutines(); idle != busy-1 {
				t.Errorf("%d goroutines after a request, and %d later", busy, idle)
			}
		}
		// The first writer still has its response when the next request comes.
		mustWrite(t, c, frame(testVersion, 1, nil))
		time.Sleep(2 * restAfter)
		mustWrite(t, c, frame(testVersion, 2, nil))
		mustRead(t, c, 1)
		mustRead(t, c, 2)
	})
}

func TestMemoryForRequestsRaisesWhatOneMayTake(t *testing.T) {
	l := Limits{MemoryBytes: 256 << 20, RequestMemoryBytesMax: 32 << 20}
	if l.checkFits("it", 128<<20, responseQuarters) != nil || l.checkFits("it", 130<<20, responseQuarters) == nil {
		t.Error("half of the memory should fit")
	}
	l.RequestMemoryBytesMax = 65 << 20
	if err := l.checkFits("it", 130<<20, responseQuarters); err != nil {
		t.Error(err)
	}
}
