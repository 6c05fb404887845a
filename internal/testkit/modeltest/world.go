package modeltest

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/observer"
)

// Kind says which guarantee a Failure violates.
type Kind string

const (
	kindNode         Kind = "node"          // a node logs an error, stops by itself, or fails to start or stop
	kindStuck        Kind = "stuck"         // replicas do not get in sync, or a healthy cluster does not answer
	kindUnavailable  Kind = "unavailable"   // a partition is not served in time, although most of its replicas are well
	kindAlarm        Kind = "alarm"         // health has a finding whose cause has ended, or that never had one
	kindDiverged     Kind = "diverged"      // replicas differ in a record or in their end, or serve what was not written
	kindLost         Kind = "lost"          // a committed record is missing
	kindEpoch        Kind = "epoch"         // a leader epoch ends at the wrong offset
	kindAborted      Kind = "aborted"       // an open or aborted transaction's record is served
	kindDeletedKey   Kind = "deleted-key"   // a value is served whose tombstone is gone
	kindStable       Kind = "stable"        // the last stable offset is wrong
	kindStartAhead   Kind = "start-ahead"   // a log's start has moved without a reason
	kindStartBack    Kind = "start-back"    // a log's start has moved back
	kindDeleteAnswer Kind = "delete-answer" // DeleteRecords is answered wrongly
	kindProducer     Kind = "producer"      // a producer's sequence numbers, retries or epochs are treated wrongly
	kindTime         Kind = "time"          // a search by timestamp finds the wrong record
	kindOffsets      Kind = "offsets"       // a group's committed offset is wrong
	kindMember       Kind = "member"        // a group has lost its member, or keeps one that has left
	kindShare        Kind = "share"         // a share group misses a record, gets one too early, or gets one again that it has accepted
	kindBackup       Kind = "backup"        // a backup fails, or has a gap, a part of a transaction, or what was not committed
	kindTorn         Kind = "torn"          // a committed transaction has lost a part by the deletion of a topic
	kindTopic        Kind = "topic"         // a topic is there that should not be, or the reverse
	kindBucket       Kind = "bucket"        // the object store lacks what is needed, or has what was not committed
	kindRepair       Kind = "repair"        // damage in the object store stays or goes unnoticed, or other offsets than the lost ones are named
	kindLeak         Kind = "leak"          // garbage or a deleted record stays in the object store
	kindRestore      Kind = "restore"       // a restore loses more than the lag allows, or takes the wrong point
	kindMirror       Kind = "mirror"        // a mirror differs from its source and has not halted, or halts without a cause
	kindReadOnly     Kind = "read-only"     // a mirrored topic takes a write
	kindRewound      Kind = "rewound"       // a client that moves meets a lower leader epoch, or loses its position
	kindProducerID   Kind = "producer-id"   // two producers get the same id
	kindSwitch       Kind = "switch"        // a promotion or a failover is incomplete when it answers, or loses too much
	kindVerify       Kind = "verify"        // verify calls a copy equal that differs, or the reverse
	kindFence        Kind = "fence"         // a fence lets a write pass, is not shown, or stays
	kindSchemas      Kind = "schemas"       // the registry gives a stale or a wrong answer, or lacks the schema of a record
	kindSchemaID     Kind = "schema-id"     // two schemas get the same id
	kindValidation   Kind = "validation"    // a topic takes a record that does not fit its schema, or refuses one that does
	kindAccount      Kind = "account"       // a command loses what its account does not have, or the account has a wrong count
	kindCarried      Kind = "carried"       // a command leaves behind what the inventory says it carries
	kindConsent      Kind = "consent"       // a command goes on without consent, or changes something although it is refused
	kindHistory      Kind = "history"       // a change of direction shortens a side's retention, or moves its start
	kindRevoked      Kind = "revoked"       // a revoked right is in force again
	kindRoutine      Kind = "routine"       // after routine events, a mirror is incomplete, unhealthy, or needs an operator
	kindSpread       Kind = "spread"        // the trouble of one partition or node holds others back, or a full bucket stays full
	kindKafkasFiles  Kind = "kafkas-files"  // a file has changed that an adoption keeps for the way back
	kindAnswer       Kind = "answer"        // a client gets an answer that Kafka does not give
)

// Failure is a violated guarantee.
type Failure struct {
	Kind Kind
	Text string
}

func (f *Failure) String() string { return fmt.Sprintf("%s: %s", f.Kind, f.Text) }

// Result is what a run has found.
type Result struct {
	// Failures has the first of each kind, in order. Later ones may follow from earlier ones.
	Failures []*Failure
	// Effective counts by name the operations that have had an effect.
	Effective map[string]int
	// Situations counts what has happened to the nodes' journals and to the object store.
	Situations map[Situation]int
}

// Find returns the failure of a kind, or nil.
func (r Result) Find(kind Kind) *Failure {
	i := slices.IndexFunc(r.Failures, func(f *Failure) bool { return f.Kind == kind })
	if i < 0 {
		return nil
	}
	return r.Failures[i]
}

const (
	// healthyTimeout bounds how long a cluster without faults may take for anything.
	healthyTimeout = 40 * time.Second
	// retryTimeout is how long a client retries while there may be faults. An election after a silent failure takes
	// less.
	retryTimeout = 4 * time.Second
)

// site is a cluster's nodes and their faults.
type site struct {
	nodes        []*node        // the brokers
	controllers  []*node        // the dedicated ones, which are the only voters if there are any
	store        *store         // nil: the cluster has no object store
	faulty       []*node        // oldest fault first
	calm         bool           // there has been no fault and no move since the last check
	checkedAt    time.Time      // of the last check
	lateMoves    bool           // a reassignment without an answer may still take effect
	leaderRack   string         // "" if no rack may be preferred
	cordoned     *node          // nil if none may be cordoned
	lateUncordon bool           // a request to end a cordon has had no answer, and may end a later one
	damaged      bool           // a disk was damaged since the last check
	defaults     map[string]any // further settings of its nodes
	roomyFrom    time.Time      // when no node takes its disk for full any more
}

// world is a cluster, its clients, and the model of what it has to serve.
type world struct {
	t       *testing.T
	cluster arguments // of the scenario's first line
	began   time.Time
	counter uint64

	*site     // the cluster that clients use
	network   *inprocess.Network
	mirror    *mirror   // nil: the scenario has one cluster
	stages    *stages   // nil: topics do not move one at a time
	sides     *sides    // nil: all clusters have the same defaults
	audit     *audit    // of the command that is running; nil: none
	registry  *registry // nil: the scenario has no schemas
	adopted   *topic    // Kafka's, until it has all its settings
	undeleted bool      // a topic was undeleted since the last check
	processes sync.WaitGroup
	client    *requester
	observer  observer.Observer // of all clients' connections

	stalls       *stalls     // nil: the scenario has no slow disk
	harmsDisks   bool        // the scenario may damage or replace a disk
	harmless     bool        // the scenario has only the work of clients and operators
	hasItems     bool        // the scenario has an operation that changes a Listed row of the inventory, without sides
	losesRecords atomic.Bool // the test has destroyed the only copy of some records
	// deletedAtLoss has the topics that were deleted when their store was lost. They cannot be trimmed, so each accept reports their records.
	deletedAtLoss []model.TopicID

	topics        [topicsMax]*topic // by the number in their names; nil: none
	deleted       [topicsMax]*topic // the last soft-deleted topic of each name
	created       []*topic          // all that have existed
	records       map[string]*entry // all that were sent, by id
	producers     []*producer
	groups        []*group
	commits       map[int64]*offsetCommit // all that were sent, by offset
	share         *shareGroup
	pendingBackup *backupRun // the backup that has not been checked; nil: none
	backupFailed  bool       // and has not been repeated

	trace io.Writer // may be nil

	mu     sync.Mutex        // guards writes to trace, result.Failures, result.Situations and stores
	stores map[string]*store // by URL
	result *Result
}

// Run executes a scenario, and ends it with a check. If trace is not nil, it gets all operations, responses and node
// logs. The scenario does not determine the scheduling of goroutines, so a failure may take several runs to reproduce.
func Run(t *testing.T, s Scenario, trace io.Writer) Result {
	result := Result{Effective: map[string]int{}, Situations: map[Situation]int{}}
	// Two collections empty every sync.Pool. Pooled zstd encoders have channels, which only the bubble that made them
	// may use.
	runtime.GC()
	runtime.GC()
	var stalled *stalls
	if s.has("slow-disk", "controller-slow-disk", "outlast-disk", "crash-between-generations", "crash-throttled") {
		stalled = new(stalls)
		defer stalled.watch(t)()
	}
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, cluster: s.cluster.args, began: time.Now(), trace: trace, result: &result}
		w.stalls = stalled
		w.harmsDisks = s.has("damage", "replace-disk", "controller-damage", "controller-replace-disk", "lose-replica") || s.losesSourceDisk()
		w.harmless, w.hasItems = s.harmless(), s.has("tune", "policy", "consume-shared", "retry-shared")
		if stalled != nil {
			defer stalled.enter()()
		}
		defer w.end()
		defer func() {
			if r := recover(); r != nil && r != (abandoned{}) {
				panic(r)
			}
		}()
		w.begin(s)
		for _, s := range s.steps {
			w.tracef("%s", s)
			if s.operation.run(w, s.args) {
				result.Effective[s.operation.name]++
			}
		}
		w.tracef("check, at the end")
		switch {
		case w.stages != nil:
			w.finishStages()
		case w.sides != nil:
			w.finishSides()
		default:
			w.check(nil)
		}
	})
	return result
}

// latency is that of the network between nodes.
func (w *world) latency() time.Duration {
	return time.Duration(w.cluster["latency-us"]) * time.Microsecond
}

func (w *world) begin(s Scenario) {
	w.network = inprocess.NewNetwork(w.latency())
	w.client = &requester{host: w.network.Attach(inprocess.ClientMachine)}
	w.records, w.commits = map[string]*entry{}, map[int64]*offsetCommit{}
	w.producers, w.groups, w.share = newProducers(), newGroups(), newShareGroup()
	w.stores = map[string]*store{}
	if w.cluster["schemas"] > 0 {
		w.registry = newRegistry()
	}
	var adoption arguments
	if len(s.steps) > 0 && s.steps[0].operation.name == "adopt" {
		adoption = s.steps[0].args
	}
	w.startSite(0, adoption)
	if w.cluster["mirrored"] == 1 {
		w.beginMirrored()
	}
	if w.cluster["staged"] > 0 {
		w.beginStaged()
	}
	if w.cluster["sides"] > 0 {
		w.beginSides()
	}
	if w.registry != nil {
		w.provideRecordSchemas()
	}
	if w.harmless {
		w.observer.ExpectLeaders(observer.NoNode)
	}
}

// startSite starts a cluster whose node ids follow base, and makes it the one that clients use. Unless adoption is
// nil, it continues a Kafka cluster with these arguments.
func (w *world) startSite(base int, adoption arguments) {
	w.site = &site{}
	if tiered := w.cluster["tiered"]; tiered == allTiered || tiered == firstTiered+base/secondSite {
		w.store = w.newStore(memstore.New())
	}
	for id := base + 1; id <= base+w.cluster["nodes"]; id++ {
		w.nodes = append(w.nodes, &node{id: id})
	}
	w.addControllers(w.cluster["controllers"])
	w.reconfigureAll()
	diskOf := func(*node) *vfs.Mem { return w.newDisk() }
	if adoption != nil {
		k := w.newKafka(adoption)
		diskOf, w.adopted = k.adoptOn, k.topic
	}
	for _, n := range w.members() {
		w.launchOn(n, diskOf(n))
	}
	w.heal()
	w.awaitInSync()
	w.calm = true
}

// end stops all goroutines of the bubble.
func (w *world) end() {
	for _, n := range w.members() {
		if n.process != nil {
			n.process.crash(false, 0)
		}
	}
	if w.mirror != nil {
		for _, n := range w.mirror.standby.members() {
			n.process.crash(false, 0)
		}
	}
	if w.stages != nil {
		w.endStaged()
	}
	w.client.host.Detach(false)
	w.checkAnswers()
	w.processes.Wait()
	time.Sleep(time.Minute) // for goroutines that end with a timeout
}

// abandoned is the panic by which fail ends a run.
type abandoned struct{}

// fail records a failure after which the model cannot go on, and ends the run.
func (w *world) fail(kind Kind, format string, args ...any) {
	w.report(kind, format, args...)
	panic(abandoned{})
}

// report records a failure and lets the run continue, so that one failure does not hide others. Any goroutine may call
// it.
func (w *world) report(kind Kind, format string, args ...any) {
	f := &Failure{kind, fmt.Sprintf(format, args...)}
	w.tracef("FAILED %s", f)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.result.Find(kind) == nil {
		w.result.Failures = append(w.result.Failures, f)
	}
}

// tracef adds a line to the trace.
func (w *world) tracef(format string, args ...any) {
	if w.trace == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	_, _ = fmt.Fprintf(w.trace, "%8.4f %s\n", time.Since(w.began).Seconds(), fmt.Sprintf(format, args...))
}

// nextNumber returns a greater number each time, from 1 on.
func (w *world) nextNumber() uint64 {
	w.counter++
	return w.counter
}

// quiesce waits until the nodes have done all that they can without time passing.
func (w *world) quiesce() { synctest.Wait() }

// within polls a condition with backoff, and reports whether it became true within limit.
func (w *world) within(limit time.Duration, holds func() bool) bool {
	deadline := time.Now().Add(limit)
	for pause := max(w.latency(), time.Millisecond); !holds(); pause = min(2*pause, 500*time.Millisecond) {
		if !time.Now().Before(deadline) {
			return false
		}
		time.Sleep(pause)
		w.restartCrashed()
	}
	return true
}

// must retries an attempt on a healthy cluster, and ends the run if it does not succeed in time.
func (w *world) must(what string, attempt func() error) {
	var err error
	succeeded := w.within(healthyTimeout, func() bool {
		err = attempt()
		return err == nil
	})
	if !succeeded {
		w.fail(kindStuck, "cannot %s within %s: %v", what, healthyTimeout, err)
	}
}

// try retries an attempt for up to retryTimeout, and reports whether it succeeded.
func (w *world) try(attempt func() error) bool {
	return w.within(retryTimeout, func() bool { return attempt() == nil })
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
