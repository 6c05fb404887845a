package sim

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// disk is a node's durable state and the device that writes it. Operations are queued, each has a latency, and a crash
// can come before, during or after each. Killing the process keeps the page cache; a power loss keeps what was synced
// and a prefix of the rest.
type disk struct {
	w              *world
	directory      model.DirectoryID
	logs           []*partitionLog     // by partition of the cluster
	normal         []model.LeaderEpoch // by partition
	highWatermarks []model.Offset      // as saved, by partition
	dropped        []model.LeaderEpoch // the epoch in which the replica was last removed, by partition; 0: never
	raft           raftDisk

	// unclean means that unsynced data may have been lost since the last registration.
	unclean bool
	// lanes are queues of operations that run concurrently.
	lanes [lanes]lane

	latency struct{ min, max time.Duration }
	slow    int  // if set, multiplies all latencies
	slowLog int  // the same for partition logs only
	failing bool // the next sync fails
	full    bool // writes fail
}

// forget removes a partition's log, normal epoch and high watermark.
func (d *disk) forget(i int) {
	d.logs[i], d.normal[i], d.highWatermarks[i] = nil, model.NoLeaderEpoch, 0
}

// The lanes of a disk: partition logs, the small files beside them, and the metadata log, which has its own device.
const (
	onLogs = iota
	onFiles
	onMetadata
	lanes
)

// lane is a queue of disk operations, of which the first is in progress.
type lane struct {
	ops []operation
	// busy is set while an operation is under way and while its callbacks run.
	busy, underWay bool
}

// operation is one durable step. begin runs when the device starts it, and change and done when it completes.
type operation struct {
	process *process
	lane    int
	begin   func()
	change  func()
	done    func()
	// partial applies what a crash during the operation leaves. If it is nil, change happens or does not.
	partial func()
}

// submit queues an operation for a process.
func (d *disk) submit(op operation) {
	l := &d.lanes[op.lane]
	l.ops = append(l.ops, op)
	if !l.busy {
		d.start(l)
	}
}

// start begins a lane's next operation. busy stays set during its callbacks, so that what they submit is queued.
func (d *disk) start(l *lane) {
	l.busy, l.underWay = true, true
	op := l.ops[0]
	if op.begin != nil {
		op.begin()
	}
	latency := d.w.skewed(d.latency.min, d.latency.max)
	if d.slow > 0 {
		latency *= time.Duration(d.slow)
	}
	if d.slowLog > 0 && op.lane == onLogs {
		latency = min(latency*time.Duration(d.slowLog), 3*time.Second)
	}
	d.w.schedule(latency, op.process, func() { d.finish(l, op) })
}

func (d *disk) finish(l *lane, op operation) {
	if d.failing {
		d.failing = false
		op.process.failDisk("EIO")
		return
	}
	op.process.crashPoint()
	if op.process.dead {
		return
	}
	op.change()
	l.ops, l.underWay = l.ops[1:], false
	if op.done != nil {
		op.done()
	}
	if !op.process.dead {
		op.process.crashPoint()
	}
	switch {
	case op.process.dead:
	case len(l.ops) > 0:
		d.start(l)
	default:
		l.busy = false
	}
}

// crash drops all queued operations. Those in progress take effect fully, partly or not at all.
func (d *disk) crash() {
	for i := range d.lanes {
		if l := &d.lanes[i]; l.underWay {
			switch op := l.ops[0]; {
			case op.partial != nil:
				op.partial()
			case d.w.chance(0.5):
				op.change()
			}
		}
		d.lanes[i] = lane{}
	}
}

// forgetEmptyEpochs drops leader epochs without records: an epoch's start is durable only with its first record.
func (d *disk) forgetEmptyEpochs() {
	for _, l := range d.logs {
		if l != nil {
			l.epochs.TruncateEnd(l.EndOffset())
		}
	}
}

// losePower keeps what is synced and a prefix of the rest of each log; it returns
// how many batches are lost.
func (d *disk) losePower() (lost int) {
	for _, l := range d.logs {
		if l == nil {
			continue
		}
		unsynced := len(l.batches) - l.at(l.synced)
		lost += l.losePower(d.w.rng.IntN(unsynced + 1))
	}
	d.unclean = true
	return lost
}

// empty replaces the partitions' disk by an empty one. The metadata log is on another disk (metadata.log.dir), since
// Raft does not survive a voter that forgets its vote.
func (d *disk) empty(id model.DirectoryID) {
	d.directory = id
	for i := range d.logs {
		d.forget(i)
	}
}

// syncAll makes all logs durable, as a clean shutdown does.
func (d *disk) syncAll() {
	for _, l := range d.logs {
		if l != nil {
			l.synced = l.EndOffset()
		}
	}
}
