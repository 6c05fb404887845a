package modeltest

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// highWatermark as the offset of DeleteRecords deletes all that is committed.
const highWatermark = -1

// deleteRecords deletes all but the last few acknowledged records, also in the middle of a batch. keep=-1 deletes up to
// the high watermark.
func (w *world) deleteRecords(a arguments) bool {
	p := w.partition(a)
	if p == nil {
		return false
	}
	before := int64(highWatermark)
	if a["keep"] >= 0 {
		before = max(p.end-int64(a["keep"]), 0)
	}
	var err error
	w.try(func() error {
		err = w.atLeader(p, func(l leader) error { return w.deleteBefore(l, p, before, int32(a["timeout-ms"])) })
		if fatal(err) || errors.Is(err, kerr.RequestTimedOut) {
			return nil
		}
		return err
	})
	return err == nil
}

func (w *world) deleteBefore(l leader, p *partition, before int64, timeoutMillis int32) error {
	start := int64(unknown)
	resp, err := ask[*kmsg.DeleteRecordsResponse](w, l.node, 2, &kmsg.DeleteRecordsRequest{
		TimeoutMillis: timeoutMillis, Topics: []kmsg.DeleteRecordsRequestTopic{{
			Topic: p.topic.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.number, Offset: before}},
		}},
	})
	if err == nil {
		answer := resp.Topics[0].Partitions[0]
		start, err = answer.LowWatermark, kerr.ErrorForCode(answer.ErrorCode)
	}
	w.tracef("    %s at node %d: delete before %d: start %d, %v", p, l.id, before, start, err)
	if !isAny(err, errNotSent, kerr.PolicyViolation, kerr.OffsetOutOfRange) {
		p.deleteBelow = max(p.deleteBelow, before)
		for _, b := range p.batches {
			b.deleteAsked = b.deleteAsked || before == highWatermark
		}
	}
	least := before
	if before == highWatermark {
		least = p.end
	}
	switch current := l.epoch == p.epoch; {
	case current && errors.Is(err, kerr.OffsetOutOfRange):
		w.report(kindDeleteAnswer, "%s at node %d: offset %d is out of range, and all below %d was committed", p, l.id, before, p.end)
	case current && err == nil && start < least:
		w.report(kindDeleteAnswer, "%s at node %d: deleting before %d leaves the start at %d, below %d", p, l.id, before, start, least)
	case w.calm && errors.Is(err, kerr.RequestTimedOut) && p.canCommit():
		w.report(kindDeleteAnswer, "%s at node %d: DeleteRecords times out after %d ms without a fault", p, l.id, timeoutMillis)
	case err == nil:
		w.learnStart(l, p, start, max(p.end, start))
	}
	return err
}

// canCommit reports whether the partition certainly has enough replicas for min.insync.replicas.
func (p *partition) canCommit() bool {
	return p.topic.settings[len(p.topic.settings)-1].args["min-isr"] <= 1
}

// learnStart checks and records the log start offset that a leader has returned. A deposed leader may return an older
// one until its lease expires.
func (w *world) learnStart(l leader, p *partition, start, end int64) {
	if start < p.start && l.epoch == p.epoch {
		w.report(kindStartBack, "%s at node %d starts at %d, and has started at %d", p, l.id, start, p.start)
	}
	w.checkStart(l, p, start, end)
	p.start, p.end = max(p.start, start), max(p.end, start)
}

// checkStart checks that all committed records below a leader's log start offset may be deleted.
func (w *world) checkStart(l leader, p *partition, start, end int64) {
	for offset := p.start; offset < start; offset++ {
		if e := p.at[offset]; e != nil && e.committed() && !p.deletable(e, end) && !p.compactable(e, end) {
			w.report(kindStartAhead, "%s at node %d starts at %d, and nothing has deleted %s", p, l.id, start, e)
		}
	}
}
