package modeltest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/testkit/require"
)

// Scenarios run in single-threaded worker processes. Goroutines that wake each other across threads cost more than the
// nodes' work, and a node that panics ends its process.

const (
	workerVariable = "CHRONIK_MODEL_WORKER"
	// kindCrash is a panic, a deadlock, an endless loop, or a goroutine that outlives its node.
	kindCrash Kind = "crash"
)

// TestWorker runs the scenarios that its parent sends.
func TestWorker(t *testing.T) {
	if os.Getenv(workerVariable) == "" {
		t.Skip("only other tests start it")
	}
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var j job
		if in.Decode(&j) != nil {
			return
		}
		s, err := Parse(j.Scenario)
		require.NoError(t, err)
		var trace io.Writer
		if j.Trace {
			trace = os.Stderr
		}
		require.NoError(t, out.Encode(Run(t, s, trace)))
	}
}

type job struct {
	Scenario string
	Trace    bool
}

// worker is the parent's end of a worker process, which it starts when it needs one.
type worker struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *json.Decoder
	stderr bytes.Buffer // may be read after close
}

func (w *worker) start() error {
	w.stderr.Reset()
	w.cmd = exec.Command(os.Args[0], "-test.run=^TestWorker$", "-test.timeout=0")
	w.cmd.Env = append(os.Environ(), workerVariable+"=1", "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=192MiB")
	w.cmd.Stderr = &w.stderr
	out, err := w.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	w.out = json.NewDecoder(out)
	if w.in, err = w.cmd.StdinPipe(); err != nil {
		return err
	}
	return w.cmd.Start()
}

func (w *worker) close() {
	if w.cmd != nil {
		w.in.Close()
		w.cmd.Wait()
		w.cmd = nil
	}
}

func (w *worker) run(s Scenario) Result { return w.do(job{Scenario: s.String()}) }

// runTraced runs a scenario, and also returns its trace.
func (w *worker) runTraced(s Scenario) (Result, string) {
	w.close()
	result := w.do(job{Scenario: s.String(), Trace: true})
	w.close()
	return result, w.stderr.String()
}

func (w *worker) do(j job) (result Result) {
	if w.cmd == nil {
		if err := w.start(); err != nil {
			panic(err)
		}
	}
	process := w.cmd.Process
	defer time.AfterFunc(*patience, func() { process.Signal(syscall.SIGQUIT) }).Stop()
	err := json.NewEncoder(w.in).Encode(j)
	if err == nil {
		err = w.out.Decode(&result)
	}
	if err != nil {
		w.close()
		result.Failures = []*Failure{{kindCrash, fmt.Sprintf("the process has ended (%v):\n%s", err, &w.stderr)}}
	}
	return result
}
