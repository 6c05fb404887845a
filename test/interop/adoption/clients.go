package adoption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// runnerLibraries are the client libraries, and the names of their users.
func runnerLibraries() []string { return []string{"java", "librdkafka", "franz-go"} }

// runnerProcess is a runner, a program of test/clients/runners. It logs in with SCRAM, and runs four applications, which print what they do:
//
//   - An idempotent producer writes number N to partition N%3 of NAME-plain: "acked N", and "counted LAST" at its end.
//   - A producer writes N to all partitions of NAME-txn in transaction N, and aborts each fifth: "committed N", "aborted N" or
//     "unknown N", and "transacted" at its end.
//   - A member of a classic group copies NAME-plain to NAME-copy, in transactions with its offsets.
//   - A member of the group NAME-read reads what is committed of NAME-txn and NAME-copy: "read TOPIC PARTITION OFFSET N".
//     Then it commits that: "stored" or "unstored WHY".
//
// They print "recovered WHY" for an error after which their library lets them go on, and "failed WHY" for any other. A line of input
// ends the two producers.
type runnerProcess struct {
	*clientproc.Process
	name string

	mu     sync.Mutex
	events runnerEvents
}

// runnerEvents is the sum of what a runner has printed.
type runnerEvents struct {
	acked      [workload.Partitions]int // the last number, by partition
	counted    int
	outcomes   []workload.Outcome // of transaction 1 and the following
	transacted bool
	readers    map[string]*partitionReader // by "TOPIC PARTITION"
	unstored   map[string]int              // the last offsets that were read since the last commit
	repeats    int
	recovered  []string
	err        error
}

// partitionReader is what a member has read of a partition.
type partitionReader struct {
	values  []int
	offsets []int
	stored  int // the offset that was committed last
}

func (e *runnerEvents) add(text string) error {
	event, details, _ := strings.Cut(text, " ")
	n, _ := strconv.Atoi(details) // only some events have a number
	switch event {
	case "acked":
		e.acked[n%workload.Partitions] = n
	case "counted":
		e.counted = n
	case "committed", "aborted", "unknown":
		e.outcomes = append(e.outcomes, map[string]workload.Outcome{"committed": workload.Committed,
			"aborted": workload.Aborted, "unknown": workload.Unknown}[event])
	case "transacted":
		e.transacted = true
	case "read":
		return e.addRecord(details)
	case "stored":
		for partition, offset := range e.unstored {
			e.readers[partition].stored = offset + 1
		}
		e.unstored = nil
	case "unstored":
		e.unstored = nil
	case "recovered":
		e.recovered = append(e.recovered, details)
	default:
		return errors.New(text)
	}
	return nil
}

// addRecord takes a record that is new, or that a member which has joined again reads once more after its last commit.
func (e *runnerEvents) addRecord(text string) error {
	var topic string
	var partition, offset, value int
	if _, err := fmt.Sscan(text, &topic, &partition, &offset, &value); err != nil {
		return fmt.Errorf("read %s: %w", text, err)
	}
	key := fmt.Sprint(topic, " ", partition)
	if e.readers == nil {
		e.readers = map[string]*partitionReader{}
	}
	if e.unstored == nil {
		e.unstored = map[string]int{}
	}
	r := cmp.Or(e.readers[key], &partitionReader{})
	e.readers[key], e.unstored[key] = r, offset
	i, again := slices.BinarySearch(r.offsets, offset)
	switch {
	case i == len(r.offsets):
		r.offsets, r.values = append(r.offsets, offset), append(r.values, value)
	case offset < r.stored:
		return fmt.Errorf("read %s, after a commit of offset %d", text, r.stored)
	case !again || r.values[i] != value:
		return fmt.Errorf("read %s, which was not there the first time", text)
	default:
		e.repeats++
	}
	return nil
}

// lastRead returns the number up to which the member has read all partitions of a topic.
func (e *runnerEvents) lastRead(topic string) int {
	last := make([]int, workload.Partitions)
	for p := range last {
		if r := e.readers[fmt.Sprint(topic, " ", p)]; r != nil {
			last[p] = r.values[len(r.values)-1]
		}
	}
	return slices.Min(last)
}

// look calls f with the events so far, unless the runner has failed.
func (r *runnerProcess) look(c *harness.Check, f func(*runnerEvents) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.events.err != nil {
		c.Failf("%s: %v; it has logged last:\n%s", r.name, r.events.err, r.LogTail())
	}
	err := f(&r.events)
	if err != nil {
		return fmt.Errorf("%s: %w; it has recovered from %.300q", r.name, err, slices.Compact(slices.Clone(r.events.recovered)))
	}
	return nil
}

func (r *runnerProcess) listen() {
	for text := range r.Answers {
		r.mu.Lock()
		r.events.err = cmp.Or(r.events.err, r.events.add(text))
		r.mu.Unlock()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events.err = cmp.Or(r.events.err, errors.New("it has ended"))
}

func (r *runnerProcess) topics() []string {
	return []string{r.name + "-plain", r.name + "-txn", r.name + "-copy"}
}

// startRunners starts a runner of each library, with topics of its own.
func (a *adoption) startRunners(c *harness.Check) {
	t := c.Tools
	programs := map[string][]string{
		"java":       append(t.Kafka.Java("128m", t.Built.Runner), "Runner"),
		"librdkafka": {t.Python, filepath.Join(t.Sources, "runners", "python", "confluent_runner.py")},
		"franz-go":   {t.Built.RunnerGolang},
	}
	a.runners = nil
	for _, library := range runnerLibraries() {
		r := &runnerProcess{name: fmt.Sprint(library, "-", a.run.number)}
		for _, topic := range r.topics() {
			a.Chronik.CreateTopic(c, topic, workload.Partitions)
		}
		var err error
		r.Process, err = clientproc.Start(c.Ctx, r.name, command.Line{Args: append(programs[library],
			strings.Join(a.Chronik.SecureAddrs(), ","), library, r.name, a.groupProtocol(library))}, filepath.Join(a.Chronik.Dir, r.name+".log"))
		c.NoError(err)
		go r.listen()
		a.runners, a.CleanUps = append(a.runners, r), append(a.CleanUps, r.Kill)
		a.awaitProgress(c, r) // a JVM starts slowly beside busy clients
	}
}

// awaitProgress waits until numbers that are yet to be written have passed through all applications.
func (a *adoption) awaitProgress(c *harness.Check, runners ...*runnerProcess) {
	const ahead = 6
	goals := make([]map[string]int, len(runners))
	for i, r := range runners {
		c.NoError(r.look(c, func(e *runnerEvents) error {
			goals[i] = map[string]int{r.name + "-copy": slices.Max(e.acked[:]) + ahead, r.name + "-txn": len(e.outcomes) + ahead}
			return nil
		}))
	}
	for i, r := range runners {
		c.Await(func() error {
			return r.look(c, func(e *runnerEvents) (err error) {
				for topic, goal := range goals[i] {
					err = errors.Join(err, harness.ErrorUnless(e.lastRead(topic) >= goal, "has read %s up to %d of %d",
						topic, e.lastRead(topic), goal))
				}
				return err
			})
		})
	}
}

// drainRunners ends the producers, and checks that the logs have what was acknowledged, once and in order, and that the members have
// read just that.
func (a *adoption) drainRunners(c *harness.Check) {
	for _, r := range a.runners {
		c.NoError(r.Send("stop"))
	}
	for _, r := range a.runners {
		c.Await(func() error {
			read, err := committedNumbers(a.Chronik, c.Ctx, r.topics()...)
			if err != nil {
				return err
			}
			return r.look(c, func(e *runnerEvents) error { return e.check(r.name, read) })
		})
		c.NoError(r.look(c, func(e *runnerEvents) error {
			a.run.repeats, a.run.recovered = a.run.repeats+e.repeats, a.run.recovered+len(e.recovered)
			for _, why := range slices.Compact(slices.Clone(e.recovered)) {
				figuref(a.Suite, "%s has recovered from: %.150s", r.name, why)
			}
			return nil
		}))
		r.Kill()
	}
}

// check compares the events of a runner whose producers have ended with what is committed in its topics.
func (e *runnerEvents) check(name string, logs workload.Contents) error {
	if e.counted == 0 || !e.transacted {
		return errors.New("its producers have not ended")
	}
	var l workload.Ledger
	for n := 1; n <= e.counted; n++ {
		p := n % workload.Partitions
		l.Transactions = append(l.Transactions,
			workload.Transaction{Outcome: workload.Committed,
				Writes: []workload.Write{{Topic: name + "-plain", Partition: p, First: n, Last: n},
					{Topic: name + "-copy", Partition: p, First: n, Last: n}}})
	}
	for i, outcome := range e.outcomes {
		t := workload.Transaction{Outcome: outcome}
		for p := range workload.Partitions {
			t.Writes = append(t.Writes, workload.Write{Topic: name + "-txn", Partition: p, First: i + 1, Last: i + 1})
		}
		l.Transactions = append(l.Transactions, t)
	}
	if err := l.Check(logs); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(e.readers)) {
		topic, partition, _ := strings.Cut(key, " ")
		p, _ := strconv.Atoi(partition) // addRecord has printed it
		if err := l.Compare(e.readers[key].values, logs[topic][p]); err != nil {
			return fmt.Errorf("what the member has read of %s: %w", key, err)
		}
	}
	return nil
}

// committedNumbers returns the values of the committed records of topics.
func committedNumbers(s *sites.Site, ctx context.Context, topics ...string) (workload.Contents, error) {
	all := workload.Contents{}
	for _, topic := range topics {
		logs, err := s.Logs(ctx, topic)
		if err != nil {
			return nil, err
		}
		for _, log := range logs {
			all[topic] = append(all[topic], numbersIn(log.Committed))
		}
	}
	return all, nil
}

// numbersIn returns the values of a FetchedLog's records, without those that are no numbers, such as markers.
func numbersIn(records []string) (all []int) {
	for _, record := range records {
		n, err := strconv.Atoi(strings.Trim(strings.Fields(record)[2], `"`))
		if err == nil {
			all = append(all, n)
		}
	}
	return all
}
