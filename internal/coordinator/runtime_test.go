package coordinator_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	. "github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/coordinatortest"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// counter is a state machine that sums the values of the log's records by key.
type counter struct {
	sums   map[string]int
	parked []*Waiter
	at     time.Time
	ticks  int
	loaded int
	// unfinished are the effects recorded in the log. Loaded requests them again.
	unfinished []any
	offsets    []model.Offset // of all records
	held       map[model.ProducerID][]Record
}

func newCounter() *counter {
	return &counter{sums: make(map[string]int), held: make(map[model.ProducerID][]Record)}
}

func (c *counter) Hold(producer model.ProducerID, r Record) error {
	r.Key, r.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
	c.held[producer] = append(c.held[producer], r)
	return nil
}

func (c *counter) End(producer model.ProducerID, commit bool) {
	for _, r := range c.held[producer] {
		if commit {
			if err := c.Replay(r); err != nil {
				panic(err)
			}
		}
	}
	delete(c.held, producer)
}

func (c *counter) Replay(r Record) error {
	n, err := strconv.Atoi(string(r.Value))
	if err != nil {
		return err
	}
	c.sums[string(r.Key)] += n
	c.offsets = append(c.offsets, r.Offset)
	if string(r.Key) == "effect" {
		c.unfinished = append(c.unfinished, n)
	}
	return nil
}

func (c *counter) Loaded(time.Time) Outcome {
	c.loaded++
	return Outcome{Effects: c.unfinished}
}

func (c *counter) Tick(time.Time) Outcome {
	c.ticks++
	c.at = time.Time{}
	o := Outcome{Records: []Record{{Key: []byte("tick"), Value: []byte("1")}}}
	for _, w := range c.parked {
		o.Answers = append(o.Answers, Answer{Waiter: w, Response: "ticked"})
	}
	c.parked = nil
	return o
}

func (c *counter) Deadline() (time.Time, bool) { return c.at, !c.at.IsZero() }

type faults = coordinatortest.Faults

var errDisk = errors.New("disk on fire")

func refused(err error) any { return err }

// world is a runtime over an in-memory log.
type world struct {
	gate partition.Gate
	*Runtime[*counter]
	log *coordinatortest.Log

	mu        sync.Mutex
	performed []string
}

// perform notes effects as "epoch:effect".
func (w *world) perform(_ model.Partition, epoch model.LeaderEpoch, effect any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.performed = append(w.performed, fmt.Sprint(epoch, ":", effect))
}

// effects waits until all goroutines block, and returns the effects performed since the last call.
func (w *world) effects() string {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	defer func() { w.performed = nil }()
	return strings.Join(w.performed, " ")
}

// start makes a runtime that runs until the end of a test's bubble.
func start(t *testing.T) *world {
	t.Helper()
	log := new(coordinatortest.Log)
	w := &world{log: log}
	w.Runtime = New(Options[*counter]{
		Logger:  slog.New(slog.DiscardHandler),
		New:     func(model.Partition, model.LeaderEpoch) *counter { return newCounter() },
		Open:    func(model.Partition, model.LeaderEpoch) (Log, error) { return log, nil },
		Perform: w.perform,
		Gate:    &w.gate,
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- w.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	return w
}

// elect makes the runtime the leader of partition 0, and waits until the load has finished or blocks.
func (w *world) elect(epoch model.LeaderEpoch) {
	w.Elected(0, epoch)
	synctest.Wait()
}

// withLoadedShard runs test in a synctest bubble, with a runtime that leads partition 0 in epoch 1.
func withLoadedShard(t *testing.T, test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.elect(1)
		test(t, w)
	})
}

func (w *world) add(ctx context.Context, key string, n int) any {
	waiter := NewWaiter(refused)
	return w.Do(ctx, 0, waiter, func(c *counter, _ time.Time) Outcome {
		return Outcome{
			Records: []Record{{Key: []byte(key), Value: []byte(strconv.Itoa(n))}},
			Answers: []Answer{{Waiter: waiter, Response: c.sums[key] + n}},
		}
	})
}

func (w *world) get(ctx context.Context, key string) any {
	waiter := NewWaiter(refused)
	return w.Do(ctx, 0, waiter, func(c *counter, _ time.Time) Outcome {
		return Outcome{Answers: []Answer{{Waiter: waiter, Response: c.sums[key]}}}
	})
}

func want(t *testing.T, got, want any) {
	t.Helper()
	if err, ok := want.(error); ok {
		if gotErr, ok := got.(error); !ok || !errors.Is(gotErr, err) {
			t.Fatalf("answer is %v, want error %v", got, err)
		}
		return
	}
	if got != want {
		t.Fatalf("answer is %v, want %v", got, want)
	}
}

func TestShardAnswersOnlyWhileElected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		ctx := t.Context()
		want(t, w.get(ctx, "a"), ErrNotLeader)
		w.elect(1)
		want(t, w.add(ctx, "a", 2), 2)
		want(t, w.add(ctx, "a", 3), 5)
		w.Resigned(0)
		want(t, w.get(ctx, "a"), ErrNotLeader)
		w.log.Set(faults{BlockReads: true})
		w.elect(2)
		want(t, w.get(ctx, "a"), ErrLoading)
		w.log.Set(faults{})
		synctest.Wait()
		want(t, w.get(ctx, "a"), 5) // loaded from the log
	})
}

func TestEventsWaitAtAClosedGateWithoutTheShardsLock(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		w.gate.Close(time.Hour)
		answers := make(chan any, 2)
		for _, key := range []string{"a", "b"} {
			go func() { answers <- w.add(t.Context(), key, 1) }()
		}
		synctest.Wait()
		w.Inspect(func(c *counter) { want(t, len(c.sums), 0) })
		w.gate.Open()
		want(t, <-answers, 1)
		want(t, <-answers, 1)
	})
}

func TestAnswerWaitsForCommit(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		w.log.Set(faults{BlockCommits: true})
		answers := make(chan any, 2)
		go func() { answers <- w.add(ctx, "a", 1) }()
		synctest.Wait()
		go func() { answers <- w.get(ctx, "a") }() // would expose uncommitted state
		synctest.Wait()
		if len(answers) != 0 {
			t.Fatalf("answered %v before the commit", <-answers)
		}
		w.log.Set(faults{})
		want(t, <-answers, 1)
		want(t, <-answers, 1)
	})
}

func TestResigningEndsWaits(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		answers := make(chan any, 1)
		go func() {
			waiter := NewWaiter(refused)
			answers <- w.Do(ctx, 0, waiter, func(c *counter, _ time.Time) Outcome {
				c.parked = append(c.parked, waiter)
				return Outcome{}
			})
		}()
		synctest.Wait()
		w.Resigned(0)
		want(t, <-answers, ErrNotLeader)
	})
}

func TestDeposedLeaderDoesNotAnswerForAnotherEpoch(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		w.log.Set(faults{BlockCommits: true})
		answers := make(chan any, 1)
		go func() { answers <- w.add(ctx, "a", 1) }()
		synctest.Wait()
		w.Resigned(0)
		w.log.Set(faults{}) // the offset commits, but the record there may be another leader's
		want(t, <-answers, ErrNotLeader)
	})
}

func TestCleanAppendFailureChangesNothing(t *testing.T) {
	for _, err := range []error{ErrUnavailable, ErrTooLarge, ErrNotLeader} {
		withLoadedShard(t, func(t *testing.T, w *world) {
			ctx := t.Context()
			w.log.Set(faults{AppendErr: fmt.Errorf("append: %w", err)})
			want(t, w.add(ctx, "a", 1), err)
			w.log.Set(faults{})
			want(t, w.add(ctx, "a", 1), 1)
		})
	}
}

func TestUnknownAppendFailureReloads(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		want(t, w.add(ctx, "a", 7), 7)
		w.log.Set(faults{AppendErr: errDisk})
		want(t, w.add(ctx, "a", 1), ErrUnavailable)
		want(t, w.get(ctx, "a"), ErrUnavailable)
		w.log.Set(faults{})
		time.Sleep(ReloadBackoffMin) // the bubble's clock
		synctest.Wait()
		want(t, w.get(ctx, "a"), 7)
	})
}

func TestFailedRollsBackAndAnswers(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		w.log.Set(faults{AppendErr: ErrUnavailable})
		waiter := NewWaiter(refused)
		got := w.Do(ctx, 0, waiter, func(c *counter, _ time.Time) Outcome {
			c.sums["soft"] = 1
			return Outcome{
				Records: []Record{{Key: []byte("a"), Value: []byte("1")}},
				Answers: []Answer{{Waiter: waiter, Response: "done"}},
				Failed: func(error) Outcome {
					c.sums["soft"] = 0
					return Outcome{Answers: []Answer{{Waiter: waiter, Response: "undone"}}}
				},
			}
		})
		want(t, got, "undone")
		want(t, w.get(ctx, "soft"), 0)
	})
}

func TestLoadRetriesUntilTheLogCanBeRead(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		want(t, w.add(ctx, "a", 1), 1)
		w.Resigned(0)
		w.log.Set(faults{ReadErr: errDisk})
		w.elect(2)
		want(t, w.get(ctx, "a"), ErrUnavailable)
		time.Sleep(10 * time.Second) // several pauses of the bubble's clock
		w.log.Set(faults{})
		time.Sleep(2 * ReloadBackoffMax)
		synctest.Wait()
		want(t, w.get(ctx, "a"), 1)
	})
}

func TestDeadlineBecomesAnEvent(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		began := time.Now()
		waiter := NewWaiter(refused)
		got := w.Do(ctx, 0, waiter, func(c *counter, now time.Time) Outcome {
			c.at = now.Add(time.Minute)
			c.parked = append(c.parked, waiter)
			return Outcome{}
		})
		want(t, got, "ticked")
		want(t, time.Since(began), time.Minute)
		want(t, w.get(ctx, "tick"), 1)
	})
}

func TestReplayedRecordsHaveTheirOffsets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		one := Record{Key: []byte("a"), Value: []byte("1")}
		offsets := func() any {
			waiter := NewWaiter(refused)
			return w.Do(t.Context(), 0, waiter, func(c *counter, _ time.Time) Outcome {
				return Outcome{Answers: []Answer{{Waiter: waiter, Response: fmt.Sprint(c.offsets)}}}
			})
		}
		w.Elected(0, 1)
		w.Tell(func(*counter, time.Time) Outcome { return Outcome{Records: []Record{one}} })
		w.Tell(func(*counter, time.Time) Outcome { return Outcome{Records: []Record{one, one, one}} })
		synctest.Wait()
		want(t, offsets(), "[0 1 2 3]")
		w.elect(2)
		want(t, offsets(), "[0 1 2 3]") // as loaded
	})
}

func TestToldEventsSurviveLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.Elected(0, 1) // still loading when it is told
		w.Tell(func(*counter, time.Time) Outcome {
			return Outcome{Records: []Record{{Key: []byte("told"), Value: []byte("1")}}}
		})
		synctest.Wait()
		want(t, w.get(t.Context(), "told"), 1)
	})
}

func TestDivisibleRecordsTakeSeveralBatches(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx := t.Context()
		waiter := NewWaiter(refused)
		got := w.Do(ctx, 0, waiter, func(*counter, time.Time) Outcome {
			o := Outcome{Divisible: true, Answers: []Answer{{Waiter: waiter, Response: "done"}}}
			for range 10_000 {
				o.Records = append(o.Records, Record{Key: []byte("a long enough key"), Value: []byte("1")})
			}
			return o
		})
		want(t, got, "done")
		want(t, w.get(ctx, "a long enough key"), 10_000)
		if len(w.log.Batches()) < 3 {
			t.Errorf("%d batches", len(w.log.Batches()))
		}
		for _, b := range w.log.Batches() {
			if len(b) > DividedBytesMax {
				t.Errorf("a batch of %d bytes", len(b))
			}
		}
	})
}

func TestDisconnectedClientDoesNotBlockTheShard(t *testing.T) {
	withLoadedShard(t, func(t *testing.T, w *world) {
		ctx, cancel := context.WithCancel(t.Context())
		gone := make(chan any)
		waiter := NewWaiter(refused)
		go func() {
			gone <- w.Do(ctx, 0, waiter, func(c *counter, now time.Time) Outcome {
				c.at, c.parked = now.Add(time.Minute), append(c.parked, waiter)
				return Outcome{}
			})
		}()
		synctest.Wait()
		cancel()
		want(t, <-gone, ErrUnavailable)
		time.Sleep(time.Minute)
		synctest.Wait()
		want(t, w.get(t.Context(), "tick"), 1)
	})
}

func TestLoadSkipsRecordsItCannotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		b := record.NewBuilder(record.BuildOptions{})
		b.Append(0, []byte("a"), []byte("no number"))
		b.Append(0, []byte("a"), []byte("4"))
		if _, err := w.log.Append(b.Build(), 0); err != nil {
			t.Fatal(err)
		}
		w.elect(1)
		want(t, w.get(t.Context(), "a"), 4)
	})
}

func TestPartitionForMatchesKafka(t *testing.T) {
	f := func(key string, want model.Partition) {
		t.Helper()
		if got := PartitionFor(key, 50); got != want {
			t.Errorf("%q is in partition %d, want %d", key, got, want)
		}
	}
	// The partitions that Kafka 4.3.1 chose.
	f("", 0)
	f("g0", 41)
	f("g1", 42)
	f("gs", 8)
	f("gst", 14)
	f("gret", 24)
	f("gpend", 26)
	f("polygenelubricants", 0) // hashes to MinInt32, which has no absolute value
	f("𝄞", 1772394%50)         // two UTF-16 units: 31 * 0xD834 + 0xDD1E
}
