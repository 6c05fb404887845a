package broker

import (
	"math"
	"testing"
)

// Whichever of clients and logs comes first, all shares stay within the limit, clients can have half of what is shared, and logs leave
// room for a new connection.
func TestFilesAreNotPromisedTwice(t *testing.T) {
	for _, limit := range []fileLimit{256, 1024, 4096, 11_112, 65_536, 1_048_576} {
		s := limit.shared(true, true)
		others := transientFiles + limit.reading() + limit.sending() + limit.nodes() + limit.admin() + limit.http()*3/2
		for _, logsFirst := range []int{0, s.logs(0) / 2, s.logs(0)} {
			clients := s.clients(logsFirst)
			if sum := others + clients + max(logsFirst, s.logs(clients)); sum > int(limit) || clients < int(s/2) {
				t.Errorf("of %d files %d are promised after logs have opened %d, %d of them to clients", limit, sum, logsFirst, clients)
			}
		}
		for clients := range s.clients(0) {
			if s.clients(s.logs(clients)) <= clients {
				t.Fatalf("of %d files logs take %d, and leave none after %d connections", limit, s.logs(clients), clients)
			}
		}
	}
}

func TestClientsGetWhatOthersLeave(t *testing.T) {
	f := func(limit uint64, logFiles, want int) {
		t.Helper()
		if got := fileLimitOf(limit).shared(false, false).clients(logFiles); got != want {
			t.Errorf("of %d files, with %d of logs, %d are for clients, want %d", limit, logFiles, got, want)
		}
	}
	f(80, 1, clientsMin)
	f(1024, 50, 686)
	f(1024, 10_000, 392)
	f(11_112, 10_000, 5199)
	f(math.MaxUint64, 5000, math.MaxInt-math.MaxInt/8) // no limit
}

func TestTheDefaultNumberOfReplicasFollowsTheMachine(t *testing.T) {
	f := func(memoryBytes, smallFiles int64, want int32) {
		t.Helper()
		if got := defaultUserReplicas(memoryBytes, smallFiles); got != want {
			t.Errorf("with %d bytes and room for %d files: %d, want %d", memoryBytes, smallFiles, got, want)
		}
	}
	f(512<<20, 1<<30, 10_922)
	f(64<<30, 655_360, 10_240)
	f(64<<30, 1<<30, userReplicasMax)
	f(0, 1<<30, userReplicasMax)
	f(32<<20, 1000, userReplicasMin)
}
