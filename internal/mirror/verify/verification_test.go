package verify

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

// history is a log with one word for each offset: "k=v" is a record, "k=" a tombstone, "+k=v" a record in a transaction,
// "commit" and "abort" are markers, "." is an offset without a record, and "_" one below the log's start.
type history []string

func (h history) log() (l log) {
	for i, word := range h {
		offset := model.Offset(i)
		key, value, isRecord := strings.Cut(strings.TrimPrefix(word, "+"), "=")
		kind, isMarker := map[string]record.ControlType{"commit": record.ControlCommit, "abort": record.ControlAbort}[word]
		if isMarker {
			l = append(l, record.ControlBatch(record.Marker{Type: kind, BaseOffset: offset, ProducerID: 1}))
		}
		if !isRecord {
			continue
		}
		o := record.BuildOptions{BaseOffset: offset}
		if word[0] == '+' {
			o.Transactional, o.Producer = true, &record.Producer{ID: 1}
		}
		b := record.NewBuilder(o)
		b.AppendAt(offset, 1, []byte(key), append([]byte(nil), value...))
		l = append(l, b.Build())
	}
	return l
}

func (h history) bounds() bounds {
	b := bounds{Stable: model.Offset(len(h)), End: model.Offset(len(h))}
	for i, word := range h {
		switch {
		case word == "_":
			b.Start++
		case word[0] == '+':
			b.Stable = min(b.Stable, model.Offset(i))
		case word == "commit" || word == "abort":
			b.Stable = b.End
		}
	}
	return b
}

// values returns what a consumer of a history without transactions ends up with.
func (h history) values() map[string]string {
	values := make(map[string]string)
	for _, word := range h {
		key, value, _ := strings.Cut(word, "=")
		values[key] = value
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values
}

// clean compacts the offsets below end, and removes the tombstones among them at once.
func (h history) clean(end int) {
	seen := make(map[string]bool)
	for i := end - 1; i >= 0; i-- {
		key, value, _ := strings.Cut(h[i], "=")
		if seen[key] || value == "" {
			h[i] = "."
		}
		seen[key] = true
	}
}

// scene plays both leaders and the job for one partition.
type scene struct {
	logs      [2]history
	compacted bool
	facts     facts // all but the bounds
	// between runs before each round, in which the leader takes one step.
	between func()
	// peak is the most keys that were held at once.
	peak int
}

const keysMaxInTests = 4

func (s *scene) verify() mirrorjob.VerifiedPartition {
	v := verification{compacted: s.compacted, stage: unbegun, keysMax: keysMaxInTests, keys: keyTable{shard: allKeys(1)}}
	for idle := 0; v.stage != finished; idle++ {
		if idle > 100 {
			v.giveUp()
			break
		}
		if v.needsFacts() || v.failure != "" {
			s.facts.logs = [2]bounds{s.logs[here].bounds(), s.logs[atSource].bounds()}
			v.learn(s.facts)
		}
		if s.between != nil {
			s.between()
		}
		if v.stage == finished || v.needsFacts() {
			continue
		}
		t := v.next()
		c := comparison{task: &t, logs: [2]rules.Reader{{Read: s.logs[here].log().read}, {Read: s.logs[atSource].log().read}}}
		if err := c.runWithin(s.logs[here].bounds(), max(s.facts.promotedAt, 0), func() bool { return true }); err != nil {
			t.Failure = err.Error()
		}
		if v.merge(&t) {
			idle = 0
		}
		s.peak = max(s.peak, len(v.keys.last))
	}
	return v.result
}

func TestVerdicts(t *testing.T) {
	var s scene
	f := func(ours, theirs, want string) {
		t.Helper()
		s.logs = [2]history{strings.Fields(ours), strings.Fields(theirs)}
		r := s.verify()
		got := fmt.Sprintf("equal in %d-%d %s", r.From, r.To, r.Note)
		if r.Difference != "" {
			got = fmt.Sprintf("differs at %d: %s", r.To, r.Difference)
		} else if r.Error != "" {
			got = fmt.Sprintf("unproved from %d: %s", r.To, r.Error)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	following := facts{promotedAt: model.NoOffset}
	for _, compacted := range []bool{false, true} {
		s = scene{compacted: compacted, facts: following}
		f("", "", "equal in 0-0")
		f("+a=1 abort +a=2 commit +a=3 b=1", "+a=1 abort +a=2 commit +a=3 b=1", "equal in 0-6")
		f("+a=1 commit", "+a=1 abort", "differs at 0: the record is committed here, and aborted at the source")
		f("b=1 +a=1 abort", "b=1 +a=1 commit", "differs at 1: the record is aborted here, and committed at the source")
		f("a=1 b=1", "", "differs at 0: the source's log ends there")
		f("_ _", "", "differs at 0: the source's log ends there")
		f("a=1 b=1", "a=1", "differs at 1: the source's log ends there")
		f("a=1", "a=1 b=1", "unproved from 1: the copy has not reached offset 2")
		f("a=1 b=1", "_ b=1", "differs at 0: the source has deleted the records below offset 1")
		f("_ b=1", "a=1 b=1", "differs at 0")
		f("_ _ b=1", "+a=1 abort b=1", "equal in 0-3")

		s.facts.unexpired, s.facts.keeps = 1, "why"
		f("_ b=1", "a=1 b=1", "equal in 1-2 offsets 0 to 1 were deleted here")
		f("_ _ c=1", "a=1 b=1 c=1", "differs at 1")
		f("a=1 b=1", "_ b=1", "equal in 1-2 offsets 0 to 1 are deleted at the source, and not verified: why")
		f("a=1 b=1", "_ _", "equal in 2-2 offsets 0 to 2 are deleted at the source, and not verified: why")

		s.facts = facts{promotedAt: model.NoOffset, stopped: "paused"}
		f("a=1", "a=1", "equal in 0-1")
		f("a=1", "a=1 b=1", "unproved from 1: the source's offsets up to 2 are not copied: paused")
		s.facts.stopped, s.facts.halted = "halted", true
		f("a=1", "a=1", "unproved from 1: halted")

		s.facts = facts{promotedAt: 2, keeps: "promoted"}
		f("a=1 b=1 c=1", "a=1 b=1 d=1", "equal in 0-2 offsets 2 to 3 at the source are after the promotion")
		f("a=1 b=1", "a=1", "differs at 1: the source's log ends there")
		f("a=1 b=1", "_ _", "unproved from 0: the source has deleted all")
		f("+a=1 abort", "+a=1 +a=2 abort", "equal in 0-1")
		f("+a=1 abort", "+a=1 +a=2 commit", "differs at 0: the record is aborted here")
		f("+a=1 abort", "+a=1", "unproved from 0: a transaction that has ended here is still open at the source")
	}

	s = scene{compacted: true, facts: following}
	f("a=1 a=2 b=1 b= c=1", ". a=2 . . c=1", "equal in 0-5")
	f(". . c=1", ". b= c=1", "equal in 0-3")
	f("a=1 . b=1", ". . b=1", "differs at 0: the record is its key's last value here")
	f("a=1 . b=1", "a=1 a= b=1", "differs at 0: the record is its key's last value here")
	f("a=1 . b=1", "a=1 a=2 b=1", "differs at 0: the record is its key's last value here")
	f(". b=1", "a=1 b=1", "differs at 0: the record is its key's last value at the source")
	f("a=1 +a=2 abort", ". +a=2 abort", "differs at 0")
	f("a=1 +a=2", ". +a=2", "differs at 0")
	f("+a=1 abort b=1", ". . b=1", "equal in 0-3")
	f("+a=1 . +b=1 commit", ". . +b=1 commit", "differs at 0: the record is its key's last value here")
	f("+a=1 . b=1", ". . b=1", "differs at 0: a transaction that has ended at the source is open here")
	s.facts.stopped = "paused"
	f("a=1", ". . b=1", "differs at 0: the record is its key's last value here")
	f("a=1", ". a=2", "unproved from 1")
	s.facts = facts{promotedAt: 2, keeps: "promoted"}
	f(". b=1 a=2", "a=1 b=1", "equal in 0-2")
}

func TestRecordsThatTheSourceDeletesBeforeTheyAreComparedAreNotEqual(t *testing.T) {
	v := verification{stage: unbegun}
	for _, start := range []model.Offset{0, 2} {
		v.learn(facts{logs: [2]bounds{{Stable: 3, End: 3}, {Start: start, Stable: 3, End: 3}}, promotedAt: model.NoOffset})
	}
	answer := v.next()
	answer.To = 3
	v.merge(&answer)
	if v.stage != awaitingStart {
		t.Fatalf("got %+v in stage %d", v.result, v.stage)
	}
	v.giveUp()
	if !strings.Contains(v.result.Difference, "below offset 2") {
		t.Errorf("got %+v", v.result)
	}
}

// Producers write, the copy lags and both cleaners run between any two steps, with more keys than fit into memory. In
// every other run the copy has missed the tombstone of a key that is not written again.
func TestCleanersNeitherHideNorFeignADifference(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := scene{compacted: true, facts: facts{promotedAt: model.NoOffset}}
		var written history
		write := func(word string) {
			written = append(written, word)
			s.logs[atSource] = append(s.logs[atSource], word)
		}
		writeAny := func() { write(fmt.Sprintf("k%d=%s", random.IntN(12), []string{"", "1", "2"}[random.IntN(3)])) }
		missed := seed%2 == 1
		for i := range 20 {
			writeAny()
			if missed && i == int(seed%20) {
				write(".")
				write(".")
				written[len(written)-2] = "erased=1"
			}
		}
		s.logs[here] = slices.Clone(written)
		s.between = func() {
			side := random.IntN(2)
			switch random.IntN(6) {
			case 0, 1:
				writeAny()
			case 2, 3:
				s.logs[here] = append(s.logs[here], written[len(s.logs[here]):]...)
			case 4:
				s.logs[side].clean(random.IntN(len(s.logs[side]) + 1))
			}
		}
		got := s.verify()
		s.logs[here] = append(s.logs[here], written[len(s.logs[here]):]...)
		if equal := maps.Equal(s.logs[here].values(), s.logs[atSource].values()); got.Equal() != equal || got.Error != "" || equal == missed {
			t.Fatalf("seed %d: got %+v for\n%q\n%q", seed, got, s.logs[here], s.logs[atSource])
		}
		if s.peak > keysMaxInTests {
			t.Fatalf("seed %d: %d keys were held", seed, s.peak)
		}
	}
}

func TestOnlyTheLargestTableGrowsBeyondTheLimit(t *testing.T) {
	holding := func(keys int) *verification { return &verification{compacted: true, suspects: make([]suspect, keys)} }
	small, large, plain := holding(2), holding(3), new(verification)
	all := []*verification{small, large, plain}
	if got := admitted(all, 5); !slices.Equal(got, all) {
		t.Errorf("within the limit, %d partitions go on", len(got))
	}
	if got := admitted(all, 4); !slices.Equal(got, all[1:]) {
		t.Errorf("beyond the limit, %d partitions go on", len(got))
	}
}
