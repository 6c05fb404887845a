package cut

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// world is a cluster in which each step does one thing: a producer writes one batch or one marker, or the observer
// learns one high watermark. It knows which transaction each batch belongs to, which a Finder has to do without.
type world struct {
	random        *rand.Rand
	names         []model.TopicPartition // the last two are of __consumer_offsets
	logs          map[model.TopicPartition][]entry
	producers     []*writer
	all           []*transaction
	physical      bool
	producerSpeed int // how many steps the producers take for one of the observer's, in tenths
}

// entry is one offset of a log.
type entry struct {
	Batch
	txn    *transaction // nil: a plain record
	commit *Commit
	inner  bool // it continues the batch of the entry before it
}

type transaction struct {
	producer           model.ProducerID
	decided, committed bool
	previous           *transaction // the producer's last committed one
	input              *Commit
}

type writer struct {
	id         model.ProducerID
	epoch      model.ProducerEpoch
	bumpsEpoch bool // with each transaction (KIP-890)
	stuck      bool
	key        GroupPartition
	txn        *transaction
	last       *transaction
	writes     int // left in the transaction
	unmarked   []model.TopicPartition
}

func newWorld(seed uint64) *world {
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), logs: map[model.TopicPartition][]entry{}}
	for p := range 1 + w.random.IntN(4) {
		w.names = append(w.names, model.TopicPartition{Topic: "t", Partition: model.Partition(p)})
	}
	for id := range 1 + w.random.IntN(5) {
		// Some share a key, as a partition's old and new owner do. Inputs are other producers' outputs.
		key := GroupPartition{fmt.Sprint("g", w.random.IntN(2)), w.anyTopic(len(w.names))}
		w.producers = append(w.producers, &writer{id: model.ProducerID(id), bumpsEpoch: w.random.IntN(2) == 0, key: key})
	}
	w.names = append(w.names, model.TopicPartition{Topic: "offsets"}, model.TopicPartition{Topic: "offsets", Partition: 1})
	w.producerSpeed = 1 + w.random.IntN(3*len(w.producers))
	return w
}

func (w *world) anyTopic(among int) model.TopicPartition { return w.names[w.random.IntN(among)] }

func (w *world) offsetsPartitionOf(key GroupPartition) model.TopicPartition {
	return w.names[len(w.names)-1-int(key.Group[1]-'0')]
}

func (w *world) end(in model.TopicPartition) model.Offset { return model.Offset(len(w.logs[in])) }

func (w *world) append(in model.TopicPartition, e entry) {
	e.First, e.Last = w.end(in), w.end(in)
	if e.commit != nil {
		e.commit.At, e.commit.Producer = e.First, e.Producer
	}
	w.logs[in] = append(w.logs[in], e)
}

func (w *world) stable(in model.TopicPartition) model.Offset {
	open, stable := map[model.ProducerID]model.Offset{}, w.end(in)
	for _, e := range w.logs[in] {
		if _, ok := open[e.Producer]; e.Kind == CommitMarker || e.Kind == AbortMarker {
			delete(open, e.Producer)
		} else if !ok && e.txn != nil {
			open[e.Producer] = e.First
		}
	}
	for _, first := range open {
		stable = min(stable, first)
	}
	return stable
}

func (w *world) step() {
	p, plain := w.producers[w.random.IntN(len(w.producers))], Batch{Kind: NonTransactional, Producer: model.NoProducerID}
	switch dice := w.random.IntN(20); {
	case dice == 0:
		in := w.anyTopic(len(w.names) - 2)
		for i := range 1 + w.random.IntN(3) {
			w.append(in, entry{Batch: plain, inner: i > 0})
		}
	case dice == 1:
		commit := &Commit{Key: p.key, Value: GroupOffset{Offset: w.stable(p.key.TopicPartition)}}
		w.append(w.offsetsPartitionOf(p.key), entry{Batch: plain, commit: commit})
	case p.txn == nil:
		p.txn, p.writes = &transaction{producer: p.id, previous: p.last}, 1+w.random.IntN(4)
		w.all = append(w.all, p.txn)
	case p.writes > 0:
		w.write(p)
	case !p.txn.decided && p.stuck:
	case !p.txn.decided:
		p.txn.decided, p.txn.committed = true, w.random.IntN(5) > 0
		if p.txn.committed {
			p.last = p.txn
		}
		if p.bumpsEpoch {
			p.epoch++
		}
	case len(p.unmarked) > 0:
		i, marker := w.random.IntN(len(p.unmarked)), Batch{Kind: AbortMarker, Producer: p.id, Epoch: p.epoch}
		if p.txn.committed {
			marker.Kind = CommitMarker
		}
		w.append(p.unmarked[i], entry{Batch: marker, txn: p.txn})
		if dice > 2 { // otherwise it is written again
			p.unmarked = slices.Delete(p.unmarked, i, i+1)
		}
	default:
		p.txn = nil
	}
}

func (w *world) write(p *writer) {
	p.writes--
	e, in := entry{Producer: p.id, Epoch: p.epoch, txn: p.txn}, w.anyTopic(len(w.names)-2)
	if p.writes == 0 && w.random.IntN(3) > 0 {
		// A consumer may stop inside a batch.
		value := GroupOffset{max(0, w.stable(p.key.TopicPartition)-model.Offset(w.random.IntN(2))), fmt.Sprint(len(w.all))}
		e.commit, in = &Commit{Key: p.key, Value: value}, w.offsetsPartitionOf(p.key)
		p.txn.input = e.commit
	}
	w.append(in, e)
	if !slices.Contains(p.unmarked, in) {
		p.unmarked = append(p.unmarked, in)
	}
}

// pass lets the producers go on between two of the observer's steps.
func (w *world) pass() {
	for w.random.IntN(10+w.producerSpeed) >= 10 {
		w.step()
	}
}

func (w *world) each(ask func(model.TopicPartition) model.Offset) map[model.TopicPartition]model.Offset {
	answers := map[model.TopicPartition]model.Offset{}
	for _, i := range w.random.Perm(len(w.names)) {
		w.pass()
		answers[w.names[i]] = ask(w.names[i])
	}
	return answers
}

// offsets returns the latest group offsets among the entries that counts accepts.
func (w *world) offsets(counts func(in model.TopicPartition, e entry) bool) map[GroupPartition]GroupOffset {
	found := map[GroupPartition]GroupOffset{}
	for in, log := range w.logs {
		for _, e := range log {
			if e.commit != nil && counts(in, e) {
				found[e.commit.Key] = e.commit.Value
			}
		}
	}
	return found
}

// fetchOffsets answers as a coordinator does: a transaction's offsets count from its marker on.
func (w *world) fetchOffsets() map[GroupPartition]GroupOffset {
	return w.offsets(func(in model.TopicPartition, e entry) bool {
		return e.txn == nil || slices.ContainsFunc(w.logs[in], func(m entry) bool { return m.txn == e.txn && m.Kind == CommitMarker })
	})
}

// search does what a backup does. It returns the first sample too.
func (w *world) search(t *testing.T, from map[model.TopicPartition]model.Offset, asks bool) (Cut, map[model.TopicPartition]model.Offset) {
	f := NewFinder(1 << 30)
	var first map[model.TopicPartition]model.Offset
	for range 2000 {
		to := w.each(w.end)
		f.Sample(to)
		if first == nil {
			first = to
		}
		for _, p := range w.producers {
			w.pass()
			if asks && p.txn != nil && !p.txn.decided && w.random.IntN(2) == 0 {
				f.Undecided(p.id)
			}
		}
		for _, in := range w.names {
			for _, e := range w.logs[in][from[in]:to[in]] {
				for e.Last+1 < to[in] && w.logs[in][e.Last+1].inner {
					e.Last++
				}
				if !e.inner {
					require.NoError(t, f.AddBatch(in, e.Batch))
				}
				if e.commit != nil {
					require.NoError(t, f.AddCommit(in, *e.commit))
				}
			}
		}
		if found, pending := f.computeCut(w.physical); pending == nil {
			return found, first
		}
		from = to
	}
	t.Fatal("there is no cut")
	return Cut{}, nil
}

func TestCutsAreConsistent(t *testing.T) { checkSeeds(t, false) }

func TestPhysicalCutsAreConsistent(t *testing.T) { checkSeeds(t, true) }

func checkSeeds(t *testing.T, physical bool) {
	interleaved := 0
	for seed := range uint64(3000) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if checkSeed(t, seed, physical) {
				interleaved++
			}
		})
		if t.Failed() {
			return
		}
	}
	if interleaved < 100 {
		t.Errorf("only %d cuts leave out a committed transaction below their end", interleaved)
	}
}

// checkSeed reports whether the cut leaves out a committed transaction below its end.
func checkSeed(t *testing.T, seed uint64, physical bool) (interleaved bool) {
	w := newWorld(seed)
	w.physical = physical
	for range w.random.IntN(200) {
		w.step()
	}
	asks := w.random.IntN(2) == 0
	w.producers[0].stuck = asks && w.random.IntN(4) == 0 // its transaction stays open, and must not be waited for
	stable := w.each(w.stable)
	groups := w.fetchOffsets()
	required := slices.DeleteFunc(slices.Clone(w.all), func(x *transaction) bool { return !x.committed })
	found, first := w.search(t, stable, asks)
	for range 100 { // what a cut has left out goes on
		w.step()
	}

	has := func(in model.TopicPartition, e entry) bool {
		if e.First < stable[in] {
			return e.txn == nil || e.txn.committed
		}
		return found.Partitions[in].Has(e.Producer, e.First)
	}
	if physical {
		w.checkTruncation(t, found, has)
	}
	saved := map[*transaction]bool{}
	for _, in := range w.names {
		for _, e := range w.logs[in] {
			switch was, seen := saved[e.txn]; {
			case e.Kind == CommitMarker || e.Kind == AbortMarker:
			case e.txn == nil:
				if e.First < first[in] && !has(in, e) {
					t.Fatalf("plain record %d of %s is missing", e.First, in)
				}
			case has(in, e) && !e.txn.committed:
				t.Fatalf("record %d of %s is not committed", e.First, in)
			case seen && was != has(in, e):
				t.Fatalf("the transaction of record %d of %s is split", e.First, in)
			default:
				saved[e.txn] = has(in, e)
				interleaved = interleaved || e.txn.committed && !has(in, e) && e.First < found.Partitions[in].End
			}
		}
	}
	if slices.ContainsFunc(required, func(x *transaction) bool { return !saved[x] }) {
		t.Fatal("a transaction that was committed before the first sample is missing")
	}
	w.checkCauses(t, saved, has)
	maps.Copy(groups, found.Offsets)
	want := w.offsets(func(in model.TopicPartition, e entry) bool {
		return saved[e.txn] || e.txn == nil && e.First < first[in]
	})
	if !maps.Equal(groups, want) {
		t.Fatalf("offsets %v; want %v", groups, want)
	}
	return interleaved
}

// checkCauses checks that a cut contains everything that its transactions depend on.
func (w *world) checkCauses(t *testing.T, saved map[*transaction]bool, has func(model.TopicPartition, entry) bool) {
	for _, x := range w.all {
		if saved[x] && x.previous != nil && !saved[x.previous] {
			t.Fatalf("an earlier transaction of producer %d is missing", x.producer)
		}
		if !saved[x] || x.input == nil {
			continue
		}
		in := x.input.Key.TopicPartition
		for _, e := range w.logs[in][:x.input.Value.Offset] {
			if (e.Kind == NonTransactional || e.Kind == Records && e.txn.committed) && !has(in, e) {
				t.Fatalf("record %d of %s is missing, which producer %d has read", e.First, in, x.producer)
			}
		}
		for _, e := range w.logs[w.offsetsPartitionOf(x.input.Key)][:x.input.At] {
			if e.Kind == CommitMarker && e.txn.input != nil && e.txn.input.Key == x.input.Key && !saved[e.txn] {
				t.Fatalf("the transaction that has committed the previous offset for %v is missing", x.input.Key)
			}
		}
	}
}

// checkTruncation checks that a reader of committed records sees exactly the cut, after a mirror has truncated its logs and
// ended their open transactions.
func (w *world) checkTruncation(t *testing.T, found Cut, has func(model.TopicPartition, entry) bool) {
	for _, in := range w.names[:len(w.names)-2] {
		bound, commits := found.Partitions[in], map[model.ProducerID]bool{}
		if bound.End < w.end(in) && w.logs[in][bound.End].inner {
			t.Fatalf("%s ends inside a batch, at %d", in, bound.End)
		}
		for _, id := range bound.Commit {
			commits[id] = true
		}
		for _, e := range slices.Backward(w.logs[in][:bound.End]) {
			if e.Kind == CommitMarker || e.Kind == AbortMarker {
				commits[e.Producer] = e.Kind == CommitMarker
			} else if visible := e.Kind == NonTransactional || commits[e.Producer]; visible != has(in, e) {
				t.Fatalf("record %d of %s: visible is %t, unlike in the cut", e.First, in, visible)
			}
		}
	}
}
