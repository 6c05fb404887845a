package modeltest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// Values of tiered: which clusters have an object store. Each has its own.
const (
	allTiered = iota + 1
	firstTiered
	secondTiered
)

// answerTimeout is how long a backend waits for an answer to begin. It ends the hang of a GetAll, whose deadline allows for a
// large object.
const answerTimeout = 20 * time.Second

// store is the object store of a tiered scenario. It outlives the clusters that a restore replaces.
type store struct {
	*memstore.Store
	// url is its remote.storage.url. Nothing opens that: the nodes are given the store.
	url string
	// repaired is when its faults last ended.
	repaired time.Time
	// garbles is set once it may return wrong bytes.
	garbles atomic.Bool
	// hangs is set once a call has hung. A read that waits behind it may ask for an object that has been swept meanwhile.
	hangs atomic.Bool
	// harmed is set while it may lack what the cluster needs, and everHarmed stays set. Points from wholeFrom on lack nothing.
	harmed     bool
	everHarmed atomic.Bool
	wholeFrom  time.Time
	// freedFrom is when the points of the earlier clusters have expired at the latest.
	freedFrom time.Time
	// outruns is set once a broker that is the only voter has been cut off from brokers that go on. It may sweep what their older
	// metadata names (ADR 51).
	outruns atomic.Bool
	// swept counts the calls that have deleted objects of logs or points, by node.
	swept [inprocess.Machines]atomic.Int64
	// quota is the size from which it takes no writes; 0: none.
	quota atomic.Int64

	mu     sync.Mutex
	faults []*storeFault
	// foreign has the folders of earlier clusters, and whether the present one has taken each over.
	foreign map[string]bool
	// heldUntil is the time up to which their points have to stay whole.
	heldUntil time.Time
}

// storeFault makes every so many calls of some kinds go wrong.
type storeFault struct {
	node  int // 0: all
	calls int // a bit for each objstore.Op
	how   memstore.Fault
	delay time.Duration
	every int
	seen  int
}

// Sets of calls.
const (
	putCalls    = 1 << objstore.OpPut
	getCalls    = 1 << objstore.OpGet
	deleteCalls = 1 << objstore.OpDelete
	listCalls   = 1 << objstore.OpList
	allCalls    = putCalls | getCalls | deleteCalls | listCalls
)

// newStore gives some objects a URL of their own.
func (w *world) newStore(objects *memstore.Store) *store {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &store{Store: objects, url: fmt.Sprint("file:///model/", len(w.stores)), foreign: map[string]bool{}}
	w.stores[s.url] = s
	return s
}

// openStore returns the store at a URL as a process sees it.
func (w *world) openStore(url string, node int, p *process) (objstore.Store, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stores[url] == nil {
		return nil, fmt.Errorf("there is no store at %s", url)
	}
	return w.viewOf(w.stores[url], node, p), nil
}

// viewOf returns a store as a process sees it, or nil if s is nil.
func (w *world) viewOf(s *store, node int, p *process) objstore.Store {
	if s == nil {
		return nil
	}
	if w.cluster["checksums"] == 1 {
		return memstore.WithChecksums{Store: w.faultyView(s, node, p)}
	}
	return w.faultyView(s, node, p)
}

func (w *world) faultyView(s *store, node int, p *process) *memstore.Store {
	return s.View(func(ctx context.Context, call memstore.Call) memstore.Fault {
		if p.Killed() {
			return memstore.Fail
		}
		if s.refuses(call) {
			return memstore.Full
		}
		w.seeCall(s, node, p, call)
		f := s.faultOf(node, call.Op)
		if f == nil {
			w.tracef("        node %d: %s %s", node, call.Op, call.Key)
			return memstore.None
		}
		w.tracef("        node %d: %s %s, with fault %d after %s", node, call.Op, call.Key, f.how, f.delay)
		w.count(storeCallFails)
		how, delay := f.how, f.delay
		if how == memstore.Hang {
			s.hangs.Store(true)
		}
		if how == memstore.Hang && call.Op == objstore.OpGet && call.Bytes == 0 {
			how, delay = memstore.Fail, answerTimeout
		}
		_ = retry.Sleep(ctx, delay)
		return how
	})
}

// seeCall checks that a cluster changes nothing in another store, or in the folder of another cluster, which may still be running.
func (w *world) seeCall(s *store, node int, p *process, call memstore.Call) {
	_, ofLog := tier.ParseKey(call.Key)
	_, ofPoint := point.ParseKey(call.Key)
	sweeps := call.Op == objstore.OpDelete && (ofLog || ofPoint)
	if sweeps {
		s.swept[node].Add(1)
		w.count(storeSwept)
	}
	if p.outdated {
		if sweeps {
			w.report(kindBucket, "node %d of an outdated cluster deletes %s", node, call.Key)
		}
		return
	}
	folder, _, _ := strings.Cut(call.Key, "/")
	if (call.Op == objstore.OpPut || call.Op == objstore.OpDelete) && (s != p.store || !s.owns(folder)) {
		w.report(kindBucket, "node %d changes what is not its cluster's: %s %s/%s", node, call.Op, s.url, call.Key)
	}
	if sweeps && s.holds(folder) {
		w.report(kindBucket, "node %d deletes %s, although the points of the cluster that was taken over have not expired", node, call.Key)
	}
}

func (s *store) hold(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldUntil = until
}

func (s *store) holds(folder string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, foreign := s.foreign[folder]
	return foreign && time.Now().Before(s.heldUntil)
}

func (s *store) owns(folder string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	owned, foreign := s.foreign[folder]
	return owned || !foreign
}

// leave makes a folder foreign. A cluster that takes it over also gets all earlier ones.
func (s *store) leave(folder string, takenOver bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.foreign[folder] = false
	for name := range s.foreign {
		s.foreign[name] = takenOver
	}
}

func (s *store) faultOf(node int, op objstore.Op) *storeFault {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.faults {
		if f.how == memstore.Unmounted && (f.node == 0 || f.node == node) {
			return f // no call gets as far as another fault
		}
	}
	for _, f := range slices.Backward(s.faults) {
		if f.node != 0 && f.node != node || f.calls&(1<<op) == 0 {
			continue
		}
		f.seen++
		if f.seen%f.every == 0 {
			return f
		}
	}
	return nil
}

// failStore adds a fault of the store, for one node or all. It lasts until the store is repaired.
func (w *world) failStore(a arguments) bool {
	if w.store == nil {
		return false
	}
	f := &storeFault{calls: a["calls"], how: memstore.Fault(a["how"]), delay: a.duration("delay-ms"), every: max(a["every"], 1)}
	if f.how == memstore.WrongBytes {
		w.store.garbles.Store(true)
	}
	if a["node"] != 0 {
		f.node = w.node(a["node"]).id
	}
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	w.store.faults = append(w.store.faults, f)
	return true
}

// readFaultyStore waits until records have left the disks, and reads them while the store's answers go wrong.
func (w *world) readFaultyStore(a arguments) bool {
	if w.store == nil {
		return false
	}
	time.Sleep(time.Second)
	w.failStore(arguments{"calls": getCalls, "how": a["how"], "every": a["every"], "delay-ms": a["delay-ms"]})
	return w.read(a)
}

// repairStore ends the store's faults, and applies the calls that were late. Those that hang go on until their deadline.
func (w *world) repairStore(arguments) bool {
	if w.store == nil {
		return false
	}
	w.store.mu.Lock()
	faulty := len(w.store.faults) > 0
	w.store.faults = nil
	w.store.mu.Unlock()
	if faulty {
		w.store.repaired = time.Now()
	}
	w.store.Settle()
	return faulty
}

// recoveredAt returns when the last faults of a repaired store have no effect any more.
func (s *store) recoveredAt() time.Time { return s.repaired.Add(storeRecoveryMax) }

// healthySince reports whether no call has gone wrong since a time, nor waited because one had before.
func (s *store) healthySince(t time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.faults) == 0 && !s.harmed && s.recoveredAt().Before(t)
}
