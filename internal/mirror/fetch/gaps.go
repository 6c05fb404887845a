package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

// This file judges the gaps that the source's cleaner leaves in fetched batches. A gap may have had a tombstone or a
// transaction marker for records that the local log has. The source does not say so, as the leader of a replica does
// (ADR 32). Two facts help: the cleaner keeps both for delete.retention.ms, and it removes them only after the records
// that they affect.
//
//   - A missed marker has to be found before the append, since the producer's next marker could commit aborted records
//     (restoreMarkers).
//   - A missed tombstone leaves a key as it was. So the batches are appended, and an audit follows.

const (
	// settingsAgeMax is how long a fetcher relies on the settings that it has read from the source.
	settingsAgeMax = 5 * time.Second
	// defaultDeleteRetention is Kafka's. It stands in for that of an uncompacted topic on a broker that has none.
	defaultDeleteRetention = 24 * time.Hour
	// auditsMax is how many audits of a manager read at a time. Each holds up to orphansMax keys, in about 50 MB. An
	// audit that finds more reads the local log again for the rest.
	auditsMax  = 4
	orphansMax = 1 << 20
	// auditPause is the time from a failed audit to the next.
	auditPause = time.Second
)

// sourceSettings has the settings of a topic at the source. The local ones will not do: they may be overridden, or older.
type sourceSettings struct {
	asked time.Time
	// values is empty if the source does not tell the settings.
	values map[string]string
}

func (s sourceSettings) known() bool {
	_, told := s.values["cleanup.policy"]
	return told
}

func (s sourceSettings) compacts() bool {
	return model.CleanupPolicy(s.values["cleanup.policy"]).Compacts()
}

func (s sourceSettings) number(name string) (_ int64, told bool) {
	n, err := strconv.ParseInt(s.values[name], 10, 64)
	return n, err == nil
}

func (s sourceSettings) deleteRetention() time.Duration {
	ms, told := s.number("delete.retention.ms")
	if s.known() && !s.compacts() && (!told || ms < 0) {
		return defaultDeleteRetention
	}
	return settings.Milliseconds(ms)
}

// judgeGaps is called before batches with gaps are appended. It sets p.notice if they need an audit.
func (f *fetcher) judgeGaps(p *pendingAppend, sourceStart model.Offset) error {
	t := p.task
	o := t.partition.Offsets()
	if o.Start == o.End {
		return nil
	}
	source, err := f.settingsOf(t.Topic)
	if err != nil {
		return err
	}
	completeAt := later(t.completeAt, t.checkpointed(f.current()))
	longApart := !within(completeAt, source.deleteRetention())
	compacted := t.wasCompacted || t.partition.Values().Compact
	// Other brokers than Kafka leave gaps in any topic, all the time. But the present policy says nothing of the time apart.
	mayCompact := source.compacts() || compacted || source.known() && longApart || !source.known() && t.next < t.backlogEnd
	if !mayCompact {
		return nil
	}
	// A source that has stopped compacting may have got another delete.retention.ms along with its policy.
	stopped := compacted && !source.compacts() && !within(completeAt, t.deleteRetention)
	// The clock saves an audit only with a margin for the cleaner's pass, and for one connection, since the setting may
	// have been lower in between. A source that is a mirror removes tombstones at the time that its own source has set.
	recent := within(t.catchUp.at, source.deleteRetention()/2) && t.sourceEpoch < controller.EpochJump
	if recent && !stopped && !t.lacksEpochs {
		return nil
	}
	log := *t.partition.State().Mirrored
	// No audit can tell whether tombstones were meant for records that only the copy keeps.
	if (longApart || stopped) && compacted && o.Start < sourceStart && f.current().OwnRetention(t.Topic) {
		log.Notice = rules.AddNotice(&log, rules.UncheckableNotice)
	}
	p.notice = new(model.UncheckedNotice + log.Losses())
	t.suspectGaps++
	return nil
}

// rememberSettings keeps the topic's settings for judgeGaps and hasExpired. It is called for a new task, and whenever the log has caught up.
func (t *task) rememberSettings() {
	values := t.partition.Values()
	t.wasCompacted, t.deleteRetention = values.Compact, values.DeleteRetention
	t.retentionAge, t.retentionBytes = values.RetentionAge, values.RetentionBytes
}

// within reports whether less than d has passed since a time, also by the wall clock, which goes on in a suspended machine.
func within(since time.Time, d time.Duration) bool {
	return !since.IsZero() && max(time.Since(since), time.Since(since.Round(0))) < d
}

// missed returns the change that halts a partition whose source has compacted something away before it was copied.
func (t *task) missed(what string) logChange {
	return haltChange(t, t.Missed(what, !t.partition.HasRemoteOnly()))
}

// settingsOf returns a topic's settings at the source. No Fetch request may be in flight.
func (f *fetcher) settingsOf(topic string) (sourceSettings, error) {
	if s := f.settings[topic]; within(s.asked, settingsAgeMax) {
		return s, nil
	}
	s := sourceSettings{time.Now(), make(map[string]string)}
	r, err := roundTrip[*kmsg.DescribeConfigsResponse](f.conn, &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
			ConfigNames: []string{"cleanup.policy", "delete.retention.ms", "retention.ms", "retention.bytes"},
		}},
	}, 0, 4)
	if err != nil && !errors.Is(err, errUnsupported) {
		return s, err
	}
	if err == nil && len(r.Resources) == 1 {
		for _, setting := range r.Resources[0].Configs {
			if setting.Value != nil {
				s.values[setting.Name] = *setting.Value
			}
		}
	}
	f.settings[topic] = s
	return s, nil
}

// Open transactions whose markers may have been in a gap have to be ended. The source's cleaner removes a marker only after all
// records of its transaction. So the source either still has both, or an abort marker in the gap gives consumers here what they
// see there. The search follows every reconnection, however soon: the topic's settings may have had any value in between.

// restoreMarkers adds the abort markers to p.Batches. They have no timestamp, so that searches by time find what they find at the
// source. If that is not possible, it halts the partition.
func (f *fetcher) restoreMarkers(ctx context.Context, p *pendingAppend, sourceStart model.Offset) error {
	t := p.task
	halt := func(txn producers.OpenTxn) error { // after a failure, the next attempt finds the cause again
		f.submitChanges(ctx, []logChange{t.missed(fmt.Sprintf("the outcome of the transaction at offset %d", txn.First))})
		return t.err
	}
	start := t.partition.Offsets().Start
	var withRecords, withoutRecords []producers.OpenTxn
	for _, txn := range t.partition.OpenTransactions(nil) {
		if txn.Last < start {
			withoutRecords = append(withoutRecords, txn)
			continue
		}
		// A topic may have been compacted only while the link was down. If its log reaches back far enough, the source shows that.
		reconnected := t.catchUp.at.IsZero() && txn.First >= sourceStart
		if p.notice == nil && !reconnected || !rules.AtRisk(txn.Producer, p.Batches, t.next) {
			continue
		}
		txn.First = max(txn.First, start)
		remains, err := f.conn.logOf(ctx, t, txn.Last+1).HasBatchOf(txn.Producer, max(txn.First, sourceStart))
		switch {
		case err != nil:
			return err
		case remains:
		case txn.First < sourceStart && f.current().OwnRetention(t.Topic): // an abort would hide records that the copy is to keep
			return halt(txn)
		default:
			withRecords = append(withRecords, txn)
		}
	}
	var aborts []record.Marker
	for _, txn := range slices.Concat(withRecords, withoutRecords) {
		aborts = append(aborts, record.Marker{
			Type: record.ControlAbort, Timestamp: model.NoTimestamp, ProducerID: txn.Producer, ProducerEpoch: txn.Epoch,
			CoordinatorEpoch: max(txn.CoordinatorEpoch, 0),
		})
	}
	restored, unplaced := rules.RestoreMarkers(p.Batches, t.next, aborts)
	for _, txn := range withRecords {
		if slices.Contains(unplaced, txn.Producer) {
			return halt(txn)
		}
	}
	p.Batches = restored
	return nil
}

// The audit finds out whether a log has missed a tombstone. The log is marked in the metadata before
// suspect batches are appended (model.MirroredLog.Unchecked), so any later leader knows that the audit is due.
//
// The audit reads both logs. The source's cleaner removes a value only because of a later record with its key. So for
// each value that only the local log has, there must be such a record here too, once the log has caught up. If there is
// none, it was a tombstone that the source has removed as well. The verdict depends on no clock and no setting.
//
// Example: both logs had k=1 at offset 5. The source now begins with other keys at 9, and the local log has no k after 5.
// Consumers see k here but not at the source, so the partition halts.

// audit is one comparison of a partition's log with the source's. It has its own goroutine and connection, while copying
// goes on. The task's owner reads the result once ended is set.
type audit struct {
	fetcher *fetcher // only for its constant fields
	task    *task
	// These are the task's values at the start. The result is void if epoch or suspectGaps has changed since.
	epoch, sourceEpoch model.LeaderEpoch
	suspectGaps        int

	conn *conn
	// sourceEnd is the source's high watermark in its last response.
	sourceEnd model.Offset

	stale model.Offset // of a value whose key the source has deleted, or model.NoOffset
	err   error
	ended atomic.Pointer[time.Time]
}

// advanceAudits submits the verdicts of the audits that have ended, and starts those that are due.
func (f *fetcher) advanceAudits(ctx context.Context) {
	var changes []logChange
	for _, t := range f.tasks {
		log := t.partition.State().Mirrored
		if !log.Unchecked() || t.stage != copying || !t.fetchable() || t.audit != nil && t.audit.ended.Load() == nil {
			continue
		}
		a := t.audit
		t.auditProblem = ""
		if a != nil && a.err != nil && !errors.Is(a.err, context.Canceled) {
			t.auditProblem = "check the copy for deleted keys: " + a.err.Error()
		}
		current := a != nil && a.err == nil && a.epoch == t.epoch
		switch {
		case current && a.stale != model.NoOffset:
			changes = append(changes, t.missed(fmt.Sprintf("the deletion of the key at offset %d", a.stale)))
			t.audit = nil
		case current && a.suspectGaps == t.suspectGaps:
			change := t.newChange()
			change.Notice = new(log.Losses())
			changes = append(changes, change)
			t.audit = nil
		case a != nil && a.err != nil && time.Since(*a.ended.Load()) < auditPause:
		case t.next >= model.Offset(t.compactionHorizon.Load()) && f.progressOf(t).Verified:
			f.startAudit(ctx, t)
		}
	}
	f.submitChanges(ctx, changes)
}

func (f *fetcher) startAudit(ctx context.Context, t *task) {
	sourceStart := f.progressOf(t).SourceStart
	a := &audit{fetcher: f, task: t, epoch: t.epoch, sourceEpoch: t.sourceEpoch, suspectGaps: t.suspectGaps, stale: model.NoOffset}
	t.audit = a
	f.group.Go(func() {
		a.err = a.run(ctx, max(sourceStart, t.partition.Offsets().Start))
		a.conn.close()
		a.ended.Store(new(time.Now()))
	})
}

// run looks for a value from start on whose key the source has deleted.
func (a *audit) run(ctx context.Context, start model.Offset) error {
	if err := a.fetcher.auditSlots.Acquire(ctx, 1); err != nil {
		return err
	}
	defer a.fetcher.auditSlots.Release(1)
	end, err := a.awaitStable(ctx)
	for start < end && a.stale == model.NoOffset && err == nil {
		start, err = a.round(ctx, start, end)
	}
	return err
}

// round judges the values in [from, next), where next is end unless there are more than orphansMax orphans.
func (a *audit) round(ctx context.Context, from, end model.Offset) (next model.Offset, _ error) {
	source := a.sourceLog(ctx)
	defer source.Close()
	orphans := rules.Orphans{}
	next = end
	local := a.localLog(ctx, from, end)
	judge := func(r *record.Record) (err error) {
		if !local.Visible() {
			return nil
		}
		if len(orphans) == orphansMax {
			next = min(next, r.Offset)
		}
		has := true
		if r.Offset < next {
			has, err = source.Has(r.Offset)
		}
		orphans.Add(r, !has)
		return err
	}
	if err := local.Each(judge); err != nil || len(orphans) == 0 {
		return next, err
	}
	// The records that have replaced the orphans may not have been copied when the audit began.
	stable, err := a.awaitStable(ctx)
	local = a.localLog(ctx, end, stable) // is empty after an error
	if err := cmp.Or(err, local.Each(judge)); err != nil {
		return next, err
	}
	// The local cleaner may have removed a value, and then its tombstone, while the log was read.
	local = a.localLog(ctx, from, end)
	defer local.Close()
	for _, offset := range slices.Sorted(maps.Values(orphans)) {
		if remains, err := local.Has(offset); remains || err != nil {
			a.stale = offset
			return next, err
		}
	}
	return next, nil
}

// awaitStable waits until the local log has every record that has replaced another one at the source, as far as the audit
// and the fetcher have seen. It returns the last stable offset.
func (a *audit) awaitStable(ctx context.Context) (model.Offset, error) {
	p := a.task.partition
	for {
		if err := a.checkWanted(ctx); err != nil {
			return 0, err
		}
		o := p.Offsets() // before the horizon, which rises before an append
		goal := max(a.sourceEnd, model.Offset(a.task.compactionHorizon.Load()))
		if o.HighWatermark >= goal {
			return o.LastStable, nil
		}
		waiting, cancel := context.WithTimeout(ctx, longPoll)
		err := p.WaitCommitted(waiting, goal)
		cancel()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return 0, err
		}
	}
}

// checkWanted fails with context.Canceled if nobody will use the audit's result.
func (a *audit) checkWanted(ctx context.Context) error {
	if role := a.task.partition.State(); a.task.ended.Load() || role.LeaderEpoch != a.epoch || role.Mirrored.Halt != "" {
		return context.Canceled
	}
	return ctx.Err()
}

// localLog returns a reader of the local log in [from, to), which is below its last stable offset.
func (a *audit) localLog(ctx context.Context, from, to model.Offset) *rules.Reader {
	p := a.task.partition
	log := &rules.Reader{Start: max(from, p.Offsets().Start), Stable: to, End: to, Place: rules.Here, SkipHeaders: true}
	log.Read = func(from model.Offset, committed bool) (rules.Fetched, error) {
		got, err := ReadLocal(ctx, p, a.epoch, from, committed)
		return got, cmp.Or(a.checkWanted(ctx), err)
	}
	return log
}

// sourceLog returns a reader of the source's log. It connects again before the SASL session ends.
func (a *audit) sourceLog(ctx context.Context) *rules.Reader {
	log := &rules.Reader{End: math.MaxInt64, Place: rules.AtSource, SkipHeaders: true}
	log.Read = func(from model.Offset, _ bool) (got rules.Fetched, err error) {
		if f := a.fetcher; !a.conn.usable() {
			a.conn.close()
			a.conn, err = f.dial(ctx, f.address)
		}
		if err == nil {
			got, err = a.conn.readPaced(ctx, a.task.partition.Name(), a.sourceEpoch, from, ReadBytes)
			a.sourceEnd = got.Log.End
		}
		return got, err
	}
	return log
}
