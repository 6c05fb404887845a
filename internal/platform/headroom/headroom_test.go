package headroom

import (
	"slices"
	"testing"
)

func TestConnectionsFollowTheMemoryThatIsLeft(t *testing.T) {
	f := func(usedMiB int64, open, least, most int, short bool) {
		t.Helper()
		m := Memory{LimitBytes: 256 << 20, UsedBytes: usedMiB << 20}
		if n := m.Connections(open, 2048); n < least || n > most || m.IsShort() != short {
			t.Errorf("with %d MiB and %d connections: %d, short %v", usedMiB, open, n, m.IsShort())
		}
	}
	f(15, 0, 6000, 8000, false)
	f(65, 2048, 6000, 8000, false)
	f(179, 9000, 9000, 9020, false)
	f(200, 9000, 8000, 8500, false)
	f(220, 9000, 7000, 7500, true)
	f(250, 10, 2048, 2048, true)
}

func TestTheUsersWhoHaveTheMostLoseTheirLastConnections(t *testing.T) {
	all := []string{"a1", "a2", "b1", "a3", "a4", "b2", "c1"}
	for n, want := range map[int][]string{
		-1: nil, 0: nil, 2: {"a3", "a4"}, 3: {"b2", "a3", "a4"}, 9: {"a1", "b1", "c1", "a2", "b2", "a3", "a4"},
	} {
		if got := Surplus(all, n, func(c string) byte { return c[0] }); !slices.Equal(got, want) {
			t.Errorf("%d: %v, want %v", n, got, want)
		}
	}
}

func TestTheMemoryIsMeasuredBeforeConnectionsCouldHaveFilledIt(t *testing.T) {
	f := func(connections int, hasTLS, hasSurplus bool, want int) {
		t.Helper()
		measured := 0
		b := Brake{Measure: func() { measured++ }}
		b.Update(Memory{LimitBytes: 100 << 20, UsedBytes: 75 << 20}, hasSurplus) // room for 80 with TLS
		for range connections {
			ticket := b.Ticket(hasTLS)
			for range 100 {
				ticket.AfterRead(1)
			}
		}
		if measured != want {
			t.Errorf("%d measurements for %d connections, want %d", measured, connections, want)
		}
	}
	f(80, true, true, 0)
	f(200, true, true, 2)
	f(200, false, true, 1)
	f(200, true, false, 0)
}
