package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"time"

	"github.com/chronik/chronik/internal/testkit/sim"
)

// workerArgument starts the command as a worker. It reads jobs from standard input and writes outcomes to standard
// output, as lines of JSON. Workers are processes because a run replaces the process's crypto/rand.Reader.
const workerArgument = "-work-for-parent"

// job is a seed to run. Its Trace is nil.
type job = sim.Options

// outcome is the result of a job.
type outcome struct {
	Result sim.Result
	Took   time.Duration
	// Unplanted is the violation that a failed seed also has without the planted mistake. Such a seed has not found it.
	Unplanted *sim.Violation `json:"-"`
	// TimedOut is set if the seed has not ended within seedTimeout, with or without the planted mistake.
	TimedOut bool `json:"-"`
}

const (
	// gcPercent is high because a run has some 2 MB of live data and four times as much garbage. At the default,
	// garbage collection took a quarter of the time.
	gcPercent = 1600
	// memoryMax bounds the heap despite gcPercent.
	memoryMax = 1 << 30
)

// work runs jobs until its input ends. It ignores interrupts, which the terminal also sends to the parent.
func work(in io.Reader, out io.Writer) {
	signal.Ignore(os.Interrupt)
	debug.SetGCPercent(gcPercent)
	debug.SetMemoryLimit(memoryMax)
	jobs, outcomes := json.NewDecoder(bufio.NewReader(in)), json.NewEncoder(out)
	for {
		var j job
		if jobs.Decode(&j) != nil {
			return
		}
		began := time.Now()
		r := sim.Run(j)
		if err := outcomes.Encode(outcome{Result: r, Took: time.Since(began)}); err != nil {
			return // the parent is gone
		}
	}
}

// replay prints the trace of a seed.
func replay(o options, out io.Writer) (passed bool, err error) {
	trace := bufio.NewWriter(out)
	r := sim.Run(sim.Options{Seed: o.replay, Calm: o.calm, Groups: o.groups, Trace: trace})
	_, _ = fmt.Fprintf(trace, "\n%s\nseed %d: %s\ntrace %016x\n",
		describeResult(r.Violation), r.Seed, r.Plan, r.Hash) // Flush reports errors
	return r.Violation == nil, trace.Flush()
}

func describeResult(v *sim.Violation) string {
	if v == nil {
		return "No invariant was violated."
	}
	return "Violated: " + v.Error()
}
