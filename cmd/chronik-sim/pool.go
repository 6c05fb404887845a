package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/testkit/sim"
	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

// seedTimeout ends a seed that loops forever. A seed takes some 20 ms, or a second on a very busy machine.
const seedTimeout = time.Minute

// pool runs seeds in worker processes.
type pool struct {
	workers int
	log     io.Writer // gets the workers' standard error
	planted planted   // the workers' program and mistake; zero for this program

	mu   sync.Mutex         // guards log and the fields below
	next func() (job, bool) // the next job, until there is none
	take func(outcome)
	cpu  time.Duration // of the processes that have ended
}

// run gives jobs to the workers until next has no more. Calls of next and take are serialized. Jobs start in order and
// finish in any order.
func (p *pool) run(next func() (job, bool), take func(outcome)) error {
	p.next, p.take = next, take
	errs := make(chan error, p.workers)
	for range p.workers {
		go func() { errs <- p.keepBusy() }()
	}
	var err error
	for range p.workers {
		err = cmp.Or(err, <-errs)
	}
	return err
}

// keepBusy feeds jobs to one worker, and replaces the worker if it dies.
func (p *pool) keepBusy() error {
	var w *worker
	for {
		p.mu.Lock()
		j, ok := p.next()
		p.mu.Unlock()
		if !ok {
			return p.end(w)
		}
		if w == nil {
			var err error
			if w, err = startWorker(p.planted, p); err != nil {
				return err
			}
		}
		o, alive := p.do(w, j)
		if !alive {
			w = nil
		}
		if p.planted.program != "" && o.Result.Violation != nil && !o.TimedOut {
			sound, err := p.unplanted(j)
			if err != nil {
				return errors.Join(err, p.end(w))
			}
			o.Unplanted, o.TimedOut = sound.Result.Violation, sound.TimedOut
		}
		p.mu.Lock()
		p.take(o)
		p.mu.Unlock()
	}
}

// do runs a seed on a worker. If the worker dies, do reaps it and reports the violation ProcessDied.
func (p *pool) do(w *worker, j job) (o outcome, alive bool) {
	hangs := time.AfterFunc(seedTimeout, func() { _ = w.cmd.Process.Kill() }) // it may be dead by then
	o, err := w.do(j)
	timedOut := !hangs.Stop()
	if err == nil && !timedOut {
		return o, true
	}
	died := p.end(w)
	return outcome{TimedOut: timedOut, Result: sim.Result{Seed: j.Seed, Groups: j.Groups, Violation: &sim.Violation{
		Checker: "ProcessDied", What: fmt.Sprintf("the process that ran it has died: %v", died),
	}}}, false
}

// unplanted runs a seed without any mistake.
func (p *pool) unplanted(j job) (outcome, error) {
	w, err := startWorker(planted{}, p)
	if err != nil {
		return outcome{}, err
	}
	o, alive := p.do(w, j)
	if alive {
		err = p.end(w)
	}
	return o, err
}

// Write passes a worker's standard error on to log.
func (p *pool) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(b)
}

// end stops a worker, if w is not nil, and returns its exit error.
func (p *pool) end(w *worker) error {
	if w == nil {
		return nil
	}
	_ = w.in.Close() // it may be dead already
	err := w.cmd.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cpu += w.cmd.ProcessState.UserTime() + w.cmd.ProcessState.SystemTime()
	return err
}

// worker is a process of this command that runs one seed after another.
type worker struct {
	cmd      *exec.Cmd
	in       io.WriteCloser
	jobs     *json.Encoder
	outcomes *json.Decoder
}

func startWorker(of planted, stderr io.Writer) (*worker, error) {
	if of.program == "" {
		self, err := os.Executable()
		if err != nil {
			return nil, err
		}
		of.program = self
	}
	cmd := exec.Command(of.program, workerArgument)
	cmd.Env = mistakes.Environment(of.mistake)
	cmd.Stderr = stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &worker{cmd: cmd, in: in, jobs: json.NewEncoder(in), outcomes: json.NewDecoder(bufio.NewReader(out))}, nil
}

// do sends the worker a job and waits for the outcome. An error means that the worker is dead.
func (w *worker) do(j job) (outcome, error) {
	var o outcome
	if err := w.jobs.Encode(j); err != nil {
		return o, err
	}
	return o, w.outcomes.Decode(&o)
}
