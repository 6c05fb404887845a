package broker

import (
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// shortageBackoffMin and shortageBackoffMax bound the pause before retrying a file operation that has failed
	// for lack of file descriptors, memory or disk space.
	shortageBackoffMin = time.Millisecond
	shortageBackoffMax = time.Second
	// shortageLogInterval is how often a lasting shortage is logged.
	shortageLogInterval = time.Minute
	// shortageStopTimeout is how long a stopping node keeps retrying. Then the operation fails like a disk error,
	// and the next start recovers the logs.
	shortageStopTimeout = 5 * time.Second
	// shortageLastsAfter is the number of tries, which take about a second, after which the node counts as unable to append.
	shortageLastsAfter = 11
)

// shortage is the state of the retries in retryFileOperation.
type shortage struct {
	logged  atomic.Int64 // when a shortage was last logged; Unix nanoseconds
	stopped atomic.Int64 // when the node began to stop; 0: it has not
	lasted  atomic.Int64 // when an operation last lacked files or memory after shortageLastsAfter tries
}

// lasts reports whether an operation has been waiting for open files or memory for a while, and still is.
func (s *shortage) lasts() bool {
	last := s.lasted.Load()
	return last != 0 && time.Now().UnixNano()-last < int64(2*shortageBackoffMax)
}

// retryFileOperation is the vfs.RetryFunc for all of the node's files. It frees what can be spared, pauses, and has
// the operation retried. Failing instead could leave a segment half created, and a shortage is no reason to treat
// the disk as broken.
func (b *Broker) retryFileOperation(op vfs.Op, lack vfs.Shortage, err error, tries int) bool {
	switch {
	case lack == vfs.ResourceShortage:
		b.freeFiles()
		if tries >= shortageLastsAfter {
			b.shortage.lasted.Store(time.Now().UnixNano())
		}
	case storage.MayFailOnFullDisk(op):
		return false
	default:
		b.freeDiskSpace(op.Name)
	}
	if tries > 1 {
		b.logShortage(op, lack, err)
	}
	if since := b.shortage.stopped.Load(); since != 0 && time.Now().UnixNano()-since > int64(shortageStopTimeout) {
		return false
	}
	time.Sleep(retry.Backoff{Min: shortageBackoffMin, Max: shortageBackoffMax}.Delay(tries - 1))
	return true
}

// freeFiles closes cached files and those of idle logs, or else idle connections.
func (b *Broker) freeFiles() {
	for _, disk := range b.disks {
		disk.CloseReadFiles()
	}
	if len(b.disks) > 0 && b.disks[0].WriteFiles().CloseIdle(transientFiles) > 0 {
		return
	}
	if b.server != nil {
		b.server.CloseIdle()
	}
}

// freeDiskSpace releases some of the space reserved on a file's disk. From then on that disk refuses producers.
func (b *Broker) freeDiskSpace(name string) {
	for _, dir := range append([]string{b.config.DataDir}, b.config.LogDirs...) {
		if vfs.Within(dir, name) && storage.DropBallast(b.fs, dir) {
			b.logger.Info("The disk is full to the last byte; releasing some of the reserved space for an urgent write",
				"dir", dir, "for", name)
		}
	}
	for _, disk := range b.disks {
		disk.MarkFull(name)
	}
}

func (b *Broker) logShortage(op vfs.Op, lack vfs.Shortage, err error) {
	last, now := b.shortage.logged.Load(), time.Now().UnixNano()
	if last != 0 && now-last < int64(shortageLogInterval) || !b.shortage.logged.CompareAndSwap(last, now) {
		return
	}
	attrs := []any{"operation", string(op.Kind), "path", op.Name, "error", err, "advice", b.files.advice()}
	if lack == vfs.SpaceShortage {
		attrs[len(attrs)-1] = "free disk space: delete other programs' files there, or enlarge the disk"
		b.logger.Warn("The disk is full to the last byte; writes that need space wait, and nothing is lost", attrs...)
		return
	}
	b.logger.Warn("The process is short of open files or memory; operations that need them wait, and nothing is lost", attrs...)
}

// startShortageTimeout bounds how long file operations are retried from now on.
func (b *Broker) startShortageTimeout() { b.shortage.stopped.CompareAndSwap(0, time.Now().UnixNano()) }
