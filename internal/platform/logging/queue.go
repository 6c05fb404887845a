package logging

import (
	"bytes"
	"io"
	"sync"
	"time"
)

const (
	// queuedBytesMax bounds the lines that wait in a Queue. It holds some seconds of a node that logs at DEBUG.
	queuedBytesMax = 8 << 20
	// flushMax is how long Flush waits for a reader.
	flushMax = 2 * time.Second
)

// Queue is a Writer that never blocks. Standard error does when nobody reads it, as under a stuck log driver, and whatever logs next
// would stop, with the locks that it holds.
//
// Each Write is one line, and is passed on whole and in order, by a goroutine that runs only while lines wait. A line for which there
// is no room is dropped and counted.
type Queue struct {
	to      io.Writer
	dropped func(lines int)

	mu      sync.Mutex
	lines   [][]byte
	bytes   int           // of lines, and of the one that is being written
	lost    int           // lines that were dropped since the last report
	drained chan struct{} // closed when the goroutine ends; nil while there is none
}

// NewQueue returns a Queue that writes to a Writer. dropped, unless it is nil, is called when that has caught up after lines were
// dropped, and may write to the Queue.
func NewQueue(to io.Writer, dropped func(lines int)) *Queue { return &Queue{to: to, dropped: dropped} }

// Write implements io.Writer. It never fails.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes > 0 && q.bytes+len(line) > queuedBytesMax {
		q.lost++
		return len(line), nil
	}
	q.lines, q.bytes = append(q.lines, bytes.Clone(line)), q.bytes+len(line)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

func (q *Queue) drain() {
	for {
		lines, lost := q.take()
		if len(lines) == 0 && lost == 0 {
			return
		}
		for i, line := range lines {
			_, _ = q.to.Write(line) // there is nowhere to report an error
			lines[i] = nil
			q.mu.Lock()
			q.bytes -= len(line)
			q.mu.Unlock()
		}
		if lost > 0 && q.dropped != nil {
			q.dropped(lost)
		}
	}
}

// take returns the waiting lines and the number of dropped ones. If there are neither, the goroutine counts as ended.
func (q *Queue) take() (lines [][]byte, lost int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, lost, q.lines, q.lost = q.lines, q.lost, nil, 0
	if len(lines) == 0 && lost == 0 {
		close(q.drained)
		q.drained = nil
	}
	return lines, lost
}

// Flush waits until all lines are written, but only for a limited time: a process must be able to exit without a reader.
func (q *Queue) Flush() {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return
	}
	select {
	case <-drained:
	case <-time.After(flushMax):
	}
}

// Unwrap returns the Writer that gets the lines.
func (q *Queue) Unwrap() io.Writer { return q.to }
