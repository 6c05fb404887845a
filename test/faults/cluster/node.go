//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes"
	launcher "github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/faults/disk"
	"github.com/chronik/chronik/test/faults/mount"
)

// Node is one node. Its disk outlives its processes.
type Node struct {
	ID  int
	Log string // file with what the processes have written

	work string // a directory outside the node's disk

	mu     sync.Mutex
	server *launcher.Node
	downs  int // the number of faults that keep it down
	pauses int // the number of faults that keep it paused
	starts int
	ended  []string // the statuses of unexpected exits

	diskMu sync.Mutex // taken before mu
	disk   *mount.Process
}

// Client is where clients find the node.
func (n *Node) Client() string { return n.server.Addr }

// Dir is where the node's files are, on its disk.
func (n *Node) Dir() string { return n.disk.Dir }

// startLocked starts the server unless it runs.
func (n *Node) startLocked() error {
	if n.runsLocked() {
		return nil
	}
	// Checked before every start, because a power loss can undo the formatting.
	if err := n.server.Format(context.Background()); err != nil {
		return fmt.Errorf("node %d: %w", n.ID, err)
	}
	n.starts++
	if err := n.mark(fmt.Sprint("--- start ", n.starts)); err != nil {
		return err
	}
	if err := n.server.Start(); err != nil {
		return err
	}
	go n.restartAfterCrash(n.server.Process())
	return nil
}

// PowerLossMark is the line in a node's log where it has lost power.
const PowerLossMark = "--- power loss"

// mark writes a line to the log, between those of two processes.
func (n *Node) mark(line string) error {
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(log, line)
	return errors.Join(err, log.Close())
}

// restartDelay is the delay before a crashed server is restarted, as by a service manager.
const restartDelay = 2 * time.Second

// restartAfterCrash waits for a process to exit. If the exit was unexpected, it records that and restarts the server.
func (n *Node) restartAfterCrash(p *nodes.Process) {
	<-p.Ended()
	n.mu.Lock()
	gone := p.UnexpectedExit() != nil
	if gone {
		n.ended = append(n.ended, p.State().String())
	}
	n.mu.Unlock()
	if !gone {
		return
	}
	time.Sleep(restartDelay)
	if err := n.Start(); err != nil {
		n.mu.Lock()
		n.ended = append(n.ended, err.Error())
		n.mu.Unlock()
	}
}

func (n *Node) runsLocked() bool { return n.server.Running() && n.server.Process().Running() }

// Runs reports whether the node has a process, which may be paused.
func (n *Node) Runs() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.runsLocked()
}

// Start starts the server, unless it is running or a fault keeps it down.
func (n *Node) Start() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.downs > 0 {
		return nil
	}
	return n.startLocked()
}

// Signal sends a terminating signal without waiting for the exit. The node stays down until Up is called.
func (n *Node) Signal(signal syscall.Signal) (*Ending, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.downs++
	if !n.runsLocked() {
		return &Ending{}, nil
	}
	if err := n.server.Process().Signal(signal); err != nil && n.runsLocked() { // it may have ended just now
		return nil, fmt.Errorf("node %d: %w", n.ID, err)
	}
	return &Ending{process: n.server.Process()}, nil
}

// Ending is a process that was asked to end.
type Ending struct {
	process *nodes.Process // nil if the node was not running
}

// WasRunning reports whether the node had a process.
func (e *Ending) WasRunning() bool { return e.process != nil }

// Wait waits for the exit. After limit, it kills the process.
func (e *Ending) Wait(limit time.Duration) Stopped {
	if e.process == nil {
		return Stopped{}
	}
	if !e.process.EndsWithin(limit) {
		_ = e.process.Kill() // if it has not ended just now
		return Stopped{Code: -1}
	}
	return Stopped{InTime: true, Code: e.process.State().ExitCode()}
}

// Stopped describes the exit of a signalled process.
type Stopped struct {
	InTime bool
	Code   int // -1: by a signal
}

// Up undoes one call of Signal, and starts the server if that was the last.
func (n *Node) Up() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.downs--
	if n.downs > 0 {
		return nil
	}
	return n.startLocked()
}

// Pause stops the process until Resume is called. It reports whether the node was running.
func (n *Node) Pause() (bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pauses++
	if !n.runsLocked() {
		return false, nil
	}
	return true, n.server.Pause()
}

// Resume undoes one call of Pause, and resumes the process if that was the last.
func (n *Node) Resume() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pauses--
	if n.pauses > 0 || !n.runsLocked() {
		return nil
	}
	return n.server.Resume()
}

// Ended returns the statuses of the unexpected exits since it was last called.
func (n *Node) Ended() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	ended := n.ended
	n.ended = nil
	return ended
}

// LosePower discards what was not fsynced. The node must be down.
func (n *Node) LosePower(seed uint64) (disk.Loss, error) {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	loss, err := n.disk.LosePower(seed)
	return loss, errors.Join(err, n.mark(PowerLossMark))
}

// Fill limits the disk's free space to left bytes. A negative number removes the limit.
func (n *Node) Fill(left int64) error {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	if left < 0 {
		return n.disk.MakeRoom()
	}
	return n.disk.Fill(left)
}

// RefuseSyncs makes every fsync on the disk fail, or succeed again.
func (n *Node) RefuseSyncs(refuse bool) error {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	return n.disk.RefuseSyncs(refuse)
}

// FailReads makes the reads of some files fail with EIO, or of all with disk.AllFiles. With no files, all reads succeed again.
func (n *Node) FailReads(files ...uint64) error {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	return n.disk.FailReads(files)
}

// Stall delays the fsyncs on the disk for a length of time.
func (n *Node) Stall(slow disk.Slowness, length time.Duration) error {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	return n.disk.Stall(slow, length)
}

// ErrorCounts returns how often the disk was full, and how often an fsync failed or was delayed.
func (n *Node) ErrorCounts() (disk.ErrorCounts, error) {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	return n.disk.ErrorCounts()
}

// JournalCounts returns what has happened to the files of chronik's journal.
func (n *Node) JournalCounts() (disk.JournalCounts, error) {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	return n.disk.JournalCounts()
}
