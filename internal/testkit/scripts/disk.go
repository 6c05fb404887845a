package scripts

import (
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

// diskLog implements replica.Log. A record is only the leader epoch in which it was written: with its offset, that identifies it.
type diskLog struct {
	records []model.LeaderEpoch
	epochs  storage.Epochs
	// synced is the end of what survives a crash.
	synced model.Offset
}

func (l *diskLog) StartOffset() model.Offset                { return 0 }
func (l *diskLog) EndOffset() model.Offset                  { return model.Offset(len(l.records)) }
func (l *diskLog) LastEpoch() model.LeaderEpoch             { return l.epochs.Last() }
func (l *diskLog) RemovedTombstones() (model.Offset, int64) { return 0, 0 }
func (l *diskLog) CompactedTo() model.Offset                { return 0 }

func (l *diskLog) EpochEnd(e model.LeaderEpoch) (model.LeaderEpoch, model.Offset) {
	return l.epochs.EndOf(e, 0, l.EndOffset())
}

func (l *diskLog) append(records []model.LeaderEpoch) {
	for _, epoch := range records {
		l.epochs.Begin(epoch, l.EndOffset())
		l.records = append(l.records, epoch)
	}
}

func (l *diskLog) truncate(end model.Offset) {
	l.records = l.records[:min(end, l.EndOffset())]
	l.epochs.TruncateEnd(end)
	l.synced = min(l.synced, end)
}

func (n *node) hasDiskWork() bool {
	return n.replica != nil && (len(n.diskWork) > 0 || n.log.synced < n.log.EndOffset())
}

// sync finishes all that waits for the node's disk, and what follows from that.
func (n *node) sync() {
	for n.hasDiskWork() {
		if len(n.diskWork) == 0 {
			n.log.synced = n.log.EndOffset()
			n.say(everything, "has fsynced its log, to end %d", n.log.synced)
			n.replica.Synced(n.log.synced, n.c.now)
			n.afterEvent(nil)
			continue
		}
		e := n.diskWork[0]
		n.diskWork = n.diskWork[1:]
		if e.Kind == replica.SaveNormal {
			n.normal = e.Epoch
			n.say(everything, "is normal in epoch %d", e.Epoch)
			n.replica.NormalSaved(e.Epoch, n.c.now)
		} else {
			n.truncate(e)
		}
		n.afterEvent(nil)
	}
}

func (n *node) truncate(e replica.Effect) {
	switch end := n.log.EndOffset(); {
	case e.Offset >= end:
	case e.Keep == replica.Discard:
		n.say(outcomes, "truncates %s", describeOffsets(e.Offset, end))
	default:
		n.say(outcomes, "truncates %s, and keeps a copy for the operator", describeOffsets(e.Offset, end))
	}
	n.log.truncate(e.Offset)
	n.replica.Truncated(n.c.now)
}
