package matrix

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/matrix/libraries"
)

const (
	// sendInterval gives each client 20 records a second, which two cores sustain for all clients of several events.
	sendInterval = 50 * time.Millisecond
	// unansweredMax keeps the commands for a client that hangs within the buffer of its pipe.
	unansweredMax = 300
)

// subject is a row of the matrix: a library, with its defaults or made idempotent.
type subject struct {
	libraries.Library
	idempotent bool
	program    libraries.Program
}

// id names the subject, and its topic and group.
func (s subject) id() string {
	if s.idempotent {
		return s.ID() + "-idempotent"
	}
	return s.ID()
}

// load says what a client sends.
type load struct {
	partitions []int // in turn; none: it sends nothing
	overwrite  bool  // each partition has one key, where otherwise each record has its own
	oneKey     bool  // all records are sent with one key, in a topic that is not compacted
	terms
}

// client is a subject's program in one event, which speaks the protocol of test/clients/matrix/README.md.
type client struct {
	subject
	logPath string // the library's log, and the errors that it has shown
	process *clientproc.Process
	stop    func() // ends the process and the goroutines

	mu sync.Mutex
	history
	load
	answers          int // to sends
	ready, consuming bool
	rests            bool // it sends nothing for now, whatever the load
	stopping         bool // the exit of the process is no crash
	transactional    bool
	inTransaction    bool
	hang, hanging    bool // the next transaction is to be left open; it is
	mayBeFenced      bool // it may give up until it is replaced, as after its transaction has timed out
	// unprovable says that its retries look like new records to any broker. They may be stored again, or in a transaction be refused.
	// The application then replaces the producer.
	unprovable, outOfOrder bool
}

// locked runs a function with the client's lock.
func (c *client) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// start runs the program.
func (c *client) start(ctx context.Context, args []string) error {
	line := command.Line{Args: slices.Concat(c.program.Argv, args), Env: c.program.Env}
	process, err := clientproc.Start(ctx, c.id(), line, c.logPath)
	if err != nil {
		return err
	}
	c.locked(func() { c.process, c.ready, c.consuming, c.stopping = process, false, false, false })
	ctx, cancel := context.WithCancel(ctx)
	replies := make(chan bool, 1)
	var running sync.WaitGroup
	running.Go(func() {
		for line := range process.Answers {
			c.locked(func() { c.take(line, replies) })
		}
		cancel()
		c.locked(func() {
			if !c.stopping {
				c.add(crashed, crashLine(process.LogTail()))
			}
		})
	})
	running.Go(func() {
		for round := 1; retry.Sleep(ctx, sendInterval) == nil; round++ {
			var sends bool
			c.locked(func() { sends = c.ready && !c.rests })
			if sends && c.transactional {
				c.transact(ctx, replies, round%4 == 0)
			} else if sends {
				c.locked(c.sendNext)
			}
		}
	})
	c.stop = sync.OnceFunc(func() {
		c.locked(func() { c.stopping = true })
		process.Kill()
		running.Wait()
	})
	return nil
}

// crashLine returns the line of a log that best says why a program has ended.
func crashLine(log string) string {
	for line := range strings.Lines(log) {
		if strings.HasPrefix(line, "panic") {
			return strings.TrimSpace(line)
		}
	}
	return command.Last(log, 3)
}

// add records the first fault of each kind.
func (c *client) add(kind faultKind, detail string) {
	if !c.has(kind) {
		c.faults = append(c.faults, fault{Kind: kind, Detail: detail})
	}
}

// tell writes a command. It fails only if the process has ended, which its reader records.
func (c *client) tell(format string, args ...any) { _ = c.process.Send(format, args...) }

// take records a line of the program's output.
func (c *client) take(line string, replies chan<- bool) {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "ready":
		c.ready = true
	case "left":
		c.consuming = false
	case "record":
		var r record
		if _, err := fmt.Sscan(rest, &r.partition, &r.offset, &r.value); err != nil {
			c.add(crashed, "it has printed "+line)
		}
		c.deliveries[r]++
	case "acked", "failed":
		c.answer(word == "acked", rest)
	case "done", "refused":
		select {
		case replies <- word == "done":
		default:
		}
	case "fatal":
		if !c.mayBeFenced {
			c.add(gaveUp, rest)
		}
	}
	if !slices.Contains([]string{"record", "acked", "done"}, word) {
		c.note(line)
	}
}

// answer records the outcome of a send.
func (c *client) answer(acknowledged bool, text string) {
	number, _, _ := strings.Cut(text, " ")
	value, err := strconv.Atoi(number)
	if err != nil || value < 0 || value >= len(c.sends) {
		c.add(crashed, "it has answered a send that it never got: "+text)
		return
	}
	c.answers++
	c.sends[value].answer = c.answers
	switch {
	case !acknowledged:
		c.sends[value].outcome = failed
		if strings.Contains(strings.ToLower(text), "sequence") {
			c.outOfOrder = true
			if c.sends[value].once && !c.unprovable {
				c.add(refusedRetry, text)
			}
		}
	case c.transactional:
		c.sends[value].outcome = written
	default:
		c.sends[value].outcome = acked
	}
}

// note adds a line to the client's log, which only people read.
func (c *client) note(line string) {
	if file, err := os.OpenFile(c.logPath, os.O_APPEND|os.O_WRONLY, 0); err == nil {
		fmt.Fprintln(file, time.Now().Format("15:04:05.000"), "matrix:", line)
		file.Close()
	}
}

// count returns how many sends from a value on have an outcome.
func (c *client) count(from int, o outcome) (n int) {
	for _, s := range c.sends[from:] {
		if s.outcome == o {
			n++
		}
	}
	return n
}

// sendNext sends a record, if the load has any.
func (c *client) sendNext() {
	if len(c.partitions) == 0 || c.count(0, unanswered) >= unansweredMax {
		return
	}
	value := len(c.sends)
	s := send{partition: c.partitions[value%len(c.partitions)], key: fmt.Sprint("own-", value), terms: c.terms}
	if c.overwrite {
		s.key = fmt.Sprint("shared-", s.partition)
	}
	c.sends = append(c.sends, s)
	if c.oneKey {
		s.key = "one" // the history has keys only to know what compaction may remove
	}
	c.tell("send %s %d %s %d", c.id(), s.partition, s.key, value)
}

// transact runs one transaction as an application does: it aborts after a failure, and replaces the producer if that fails too.
func (c *client) transact(ctx context.Context, replies <-chan bool, abort bool) {
	var first int
	var runs bool
	c.locked(func() {
		first, runs = len(c.sends), len(c.partitions) > 0
		c.inTransaction = runs
	})
	if !runs {
		return
	}
	defer c.locked(func() { c.inTransaction = false })
	control := func(command string) bool {
		c.locked(func() { c.tell("%s", command) })
		select {
		case done := <-replies:
			return done
		case <-ctx.Done():
			return false
		}
	}
	if !control("begin") {
		control("reopen")
		return
	}
	whole, hung := c.fill(ctx, first)
	commit := whole && (hung || !abort)
	committed := commit && control("commit")
	var replace bool
	c.locked(func() { replace, c.outOfOrder = c.unprovable && c.outOfOrder, false })
	if !committed && (!control("abort") || replace) {
		control("reopen")
	}
	c.locked(func() {
		for i := first; i < len(c.sends); i++ {
			// A commit that was refused may have taken effect, unless the transaction had timed out.
			c.sends[i].outcome, c.sends[i].forbidden = failed, !commit || hung
			if committed {
				c.sends[i].outcome = acked
			}
		}
		c.mayBeFenced = c.mayBeFenced && !committed
	})
}

// fill sends a transaction's records, and leaves it open for as long as the event wants. It reports whether all were acknowledged,
// and whether it was left open.
func (c *client) fill(ctx context.Context, first int) (whole, hung bool) {
	const records = 4
	c.locked(func() {
		for range records {
			c.sendNext()
		}
	})
	for waits := true; waits && retry.Sleep(ctx, 3*sendInterval) == nil; {
		c.locked(func() {
			whole = c.count(first, written) == records
			c.hanging = c.hang && whole
			hung = hung || c.hanging
			c.mayBeFenced = c.mayBeFenced || c.hanging
			waits = c.hanging || c.count(first, unanswered) > 0
		})
	}
	return whole, hung
}
