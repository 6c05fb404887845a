package modeltest

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// highWatermark as the offset of DeleteRecords deletes all that is committed.
const highWatermark = -1

// Values of keep that are no number of records.
const (
	keepUncommitted = -1 // the request names no offset
	askTooMuch      = -2 // it names the offset after the high watermark, and has to be refused
)

// deleteRecords deletes all but the last few acknowledged records, also in the middle of a batch. With uncommitted=1 it follows
// a write that only the leader has acknowledged.
func (w *world) deleteRecords(a arguments) bool {
	p := w.partition(a)
	if p == nil {
		return false
	}
	before := int64(highWatermark)
	if a["keep"] >= 0 {
		before = max(p.end-int64(a["keep"]), 0)
	}
	if a["uncommitted"] == 1 {
		w.write(arguments{"partition": a["partition"], "records": 2, "acks": 1})
	}
	var err error
	w.try(func() error {
		err = w.atLeader(p, func(l leader) error {
			if a["keep"] == askTooMuch {
				return w.deleteUncommitted(l, p)
			}
			return w.deleteBefore(l, p, before, int32(a["timeout-ms"]))
		})
		if fatal(err) || errors.Is(err, kerr.RequestTimedOut) {
			return nil
		}
		return err
	})
	return err == nil
}

// markNow returns a leader's high watermark, which stays until time passes. A new leader does not know it yet.
func (w *world) markNow(l leader, p *partition) (int64, error) {
	w.quiesce()
	began := time.Now()
	mark, err := w.listOffset(&view{leader: l, partition: p}, latest, readUncommitted)
	w.quiesce()
	if err == nil && time.Since(began) > 0 {
		err = errTimePassed
	}
	return mark.Offset, err
}

// deleteUncommitted asks to delete one record more than is committed.
func (w *world) deleteUncommitted(l leader, p *partition) error {
	mark, err := w.markNow(l, p)
	if err != nil {
		return err
	}
	start, err := w.sendDeletion(l, p, mark+1, requestTimeoutMillis)
	if err == nil {
		w.fail(kindDeleteAnswer, "%s at node %d deletes before %d, and only all below %d is committed", p, l.id, start, mark)
	}
	return err
}

func (w *world) sendDeletion(l leader, p *partition, before int64, timeoutMillis int32) (start int64, _ error) {
	start = unknown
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
	return start, err
}

func (w *world) deleteBefore(l leader, p *partition, before int64, timeoutMillis int32) error {
	least, most := before, before // of what is deleted
	if before == highWatermark {
		least, most = p.end, unknown
		if mark, err := w.markNow(l, p); err == nil {
			most = mark
		}
	}
	start, err := w.sendDeletion(l, p, before, timeoutMillis)
	if most == unknown { // a new leader first commits what it has, and only its answer says how much that was
		most = start
	}
	if !isAny(err, errNotSent, kerr.PolicyViolation, kerr.OffsetOutOfRange, kerr.OffsetNotAvailable) {
		p.deleteBelow = max(p.deleteBelow, most)
		for _, b := range p.batches {
			b.deleteAsked = b.deleteAsked || most == unknown
		}
	}
	switch current := l.epoch == p.epoch; {
	case current && errors.Is(err, kerr.OffsetOutOfRange):
		w.report(kindDeleteAnswer, "%s at node %d: offset %d is out of range, and all below %d was committed", p, l.id, before, p.end)
	case current && err == nil && start < least:
		w.report(kindDeleteAnswer, "%s at node %d: deleting before %d leaves the start at %d, below %d", p, l.id, before, start, least)
	case current && err == nil && before == highWatermark && start > most && !p.expires():
		w.report(kindDeleteAnswer, "%s at node %d deletes before %d, and only all below %d was committed", p, l.id, start, most)
	case w.calm && errors.Is(err, kerr.RequestTimedOut):
		w.report(kindDeleteAnswer, "%s at node %d: DeleteRecords times out after %d ms without a fault", p, l.id, timeoutMillis)
	case err == nil:
		p.erased = max(p.erased, least)
		w.learnStart(l, p, start, max(p.end, start))
	}
	return err
}

// expires reports whether retention may ever have moved the log's start.
func (p *partition) expires() bool {
	return slices.ContainsFunc(p.topic.settings, func(s *settings) bool {
		return s.deletes() && (s.args["retention-ms"] >= 0 || s.args["retention-bytes"] >= 0)
	})
}

// learnStart checks and records the log start offset that a leader has returned. A deposed leader may return an older
// one until its lease and its followers' backing have ended.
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
