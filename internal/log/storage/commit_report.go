package storage

import (
	"runtime"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A report wakes a log's producers, consumers and streams. One goroutine for a commit of thousands of logs would hold up a large machine.
const reportsPerGoroutineMin, coresPerReporter = 64, 2

// logEnd is a log with an end offset (exclusive).
type logEnd struct {
	log *Log
	end model.Offset
}

// report tells the owner of each log its new durable end (Options.Durable). Only then does it call Options.Reported for each,
// so that one message can acknowledge all logs that have become durable together. No lock may be held.
func report(grown []logEnd) {
	parts := len(grown) / reportsPerGoroutineMin
	if parts > 1 {
		parts = min(parts, runtime.GOMAXPROCS(0)/coresPerReporter)
	}
	if parts < 2 {
		reportEach(grown)
		return
	}
	var group sync.WaitGroup
	for part := range slices.Chunk(slices.Clone(grown), len(grown)/parts+1) { // the copy keeps the callers' lists off the heap
		group.Go(func() { reportEach(part) })
	}
	group.Wait()
}

func reportEach(grown []logEnd) {
	for _, g := range grown {
		g.log.durable(g.end)
	}
	for _, g := range grown {
		g.log.reported()
	}
}

// reportLater leaves the report of a log's durable end to the disk's goroutine. It is for callers that hold locks, which
// Options.Durable may need.
func (l *Log) reportLater() {
	l.mu.Lock()
	l.unreported = true
	add := !l.inReportQueue
	l.inReportQueue = true
	l.mu.Unlock()
	if add {
		l.disk.report.add(l)
	}
}

func reportLater(grown []logEnd) {
	for _, g := range grown {
		g.log.reportLater()
	}
}

// reportQueued reports first and all other logs in the queue d.report as one batch. Logs are queued by reportLater, and by
// appends with relaxed flush settings.
func (d *Disk) reportQueued(first *Log) {
	var room [64]logEnd
	grown := first.appendUnreported(room[:0])
	for range d.report.len() { // only this goroutine takes from the queue
		grown = d.report.take().appendUnreported(grown)
	}
	report(grown)
}

// appendUnreported adds the log to grown if its durable end has grown since it was last reported.
func (l *Log) appendUnreported(grown []logEnd) []logEnd {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed && l.disk.Err() == nil && (l.config().Relaxed() && l.offsets.Waived() || l.unreported) {
		grown = append(grown, logEnd{l, l.offsets.DurableEnd()})
	}
	l.inReportQueue = false
	l.unreported = false
	return grown
}
