package fetch

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/note"
)

// This file has the divergence check, with which every attempt begins. The local log may have records that the source
// no longer has, after an unclean election there or because the topic was recreated. The check has three steps:
//
//  1. findCommonOffsets compares the leader epochs of both logs, as a Kafka follower does (KIP-279). The result is the
//     common offset: the logs can be equal only below it.
//  2. The task's first fetch is a probe: it requests the batch just below the common offset, and checkProbe compares
//     that batch with the local one. Epochs alone cannot detect a recreated topic, and some sources report none.
//  3. If copying cannot simply continue at the local log end, resolveProbes halts the partition, skips a gap, or
//     truncates the log as the operator has decided.
//
// Example: the local log ends at 100, and all its records have the source's epoch 4. The source, now in epoch 5, reports
// that epoch 4 ended at 90. So the common offset is 90, and the probe fetches offset 89. The partition halts. If that batch
// equals the local one, the operator can have the log truncated to 90. If it differs, the log has to be copied anew.

const (
	// latest and earliest are the special timestamps of ListOffsets.
	latest   = -1
	earliest = -2
	// sampleBytes is how much of the source's log is read to estimate its size.
	sampleBytes = 64 << 10
)

var errMissingInResponse = errors.New("the partition is missing from the source's response")

func byName(a, b *task) int {
	x, y := a.partition.Name(), b.partition.Name()
	return cmp.Or(cmp.Compare(x.Topic, y.Topic), cmp.Compare(x.Partition, y.Partition))
}

// findCommonOffsets lowers each task's common offset to where the source's leader epochs diverge from the copied ones,
// and moves the task to the stage probing. If the source does not support OffsetForLeaderEpoch, the common offset stays
// at the local log end.
func (f *fetcher) findCommonOffsets(tasks []*task) error {
	var err error
	for asking := slices.Clone(tasks); len(asking) > 0; {
		asking, err = f.requestEpochEnds(asking)
	}
	if err != nil && !errors.Is(err, errUnsupported) {
		return err
	}
	for _, t := range tasks {
		t.stage = probing
		t.next = t.common
		if t.common > t.partition.Offsets().LocalStart {
			t.next--
		}
	}
	return nil
}

// requestEpochEnds sends one OffsetForLeaderEpoch request, and lowers the tasks' common offsets accordingly. It returns
// the tasks that need another request, for an earlier epoch.
func (f *fetcher) requestEpochEnds(tasks []*task) (again []*task, _ error) {
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	asked := make(map[model.TopicPartition]*task)
	request.ReplicaID = -1
	slices.SortFunc(tasks, byName)
	for _, t := range tasks {
		name := t.partition.Name()
		epoch := t.partition.State().Mirrored.SourceEpochAt(t.common - 1)
		if epoch == model.NoLeaderEpoch {
			continue
		}
		if k := len(request.Topics); k == 0 || request.Topics[k-1].Topic != name.Topic {
			request.Topics = append(request.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name.Topic})
		}
		last := &request.Topics[len(request.Topics)-1]
		last.Partitions = append(last.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: int32(name.Partition), CurrentLeaderEpoch: int32(t.sourceEpoch), LeaderEpoch: int32(epoch),
		})
		asked[name] = t
	}
	if len(asked) == 0 {
		return nil, nil
	}
	r, err := roundTrip[*kmsg.OffsetForLeaderEpochResponse](f.conn, request, 2, 4)
	if err != nil {
		return nil, err
	}
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			name := model.TopicPartition{Topic: topic.Topic, Partition: model.Partition(p.Partition)}
			t := asked[name]
			delete(asked, name)
			switch {
			case t == nil, p.ErrorCode == kerr.ClusterAuthorizationFailed.Code: // before 2.3, Kafka answers only brokers
			case p.ErrorCode != 0:
				t.err = sourceError(p.ErrorCode)
			default:
				end := rules.EpochEnd{Epoch: model.LeaderEpoch(p.LeaderEpoch), End: model.Offset(p.EndOffset)}
				if t.common == t.partition.Offsets().End { // the first answer
					t.epochEnd = end.End
				}
				common, more := rules.LowerCommon(t.partition.State().Mirrored, t.common, end)
				t.common = common
				if more {
					again = append(again, t)
				}
			}
		}
	}
	for _, t := range asked {
		t.err = errMissingInResponse
	}
	return again, nil
}

// checkProbe compares the source's response to a probe with the local log. Unless it fails, there are three outcomes:
//
//   - The task is in the stage copying: the check has passed, and the caller can append the batches.
//   - The task is in results.probes, for resolveProbes.
//   - Neither: the response was inconclusive, and the next fetch repeats the probe.
func (f *fetcher) checkProbe(ctx context.Context, results *fetchResults, a partitionResponse, batches []byte) error {
	t := a.task
	compacted := t.partition.Values().Compact || t.partition.State().Mirrored.Unchecked()
	if compacted && t.common > 0 && !t.probed {
		t.compactionHorizon.Store(a.HighWatermark)
	}
	t.probed = true
	t.backlogEnd = model.Offset(a.HighWatermark)
	switch {
	case t.next == t.common: // the local disk has no batch below the common offset
	case len(batches) > 0:
		ours, err := localBatch(t.partition, t.next, t.common)
		if err != nil {
			return err
		}
		if theirs, _, err := record.Split(batches); ours != nil && err == nil {
			t.comparison = rules.Compare(ours, theirs)
		}
	case t.backlogEnd < t.common:
		t.outOfRange, t.uncommitted = true, true
		results.probes = append(results.probes, t)
		return nil
	case results.bytes > 0: // other partitions may have used up the response's size limit
		f.session.reset()
		return nil
	}
	if t.comparison != rules.Different {
		if err := f.passCompactedEpochs(ctx, t); err != nil {
			return err
		}
	}
	if rules.Decide(f.findings(t)).Action == rules.Copy {
		t.stage, t.next = copying, t.common
	} else {
		results.probes = append(results.probes, t)
	}
	return nil
}

// passCompactedEpochs raises the common offset to the log end again if the source has no record in between. A replica
// that was filled from a compacted log does not know the epochs whose records are all gone, although nothing is lost. If
// it is a loss after all, the audit finds the lost values, but not the lost tombstones. So the loss stands if the source
// knows of a later epoch that began below the log end.
func (f *fetcher) passCompactedEpochs(ctx context.Context, t *task) error {
	end := t.partition.Offsets().End
	if t.common == end || t.epochEnd < end {
		return nil
	}
	source, err := f.settingsOf(t.Topic)
	if err != nil || !source.compacts() && !t.partition.Values().Compact {
		return err
	}
	b, err := f.conn.logOf(ctx, t, t.backlogEnd).BatchAt(t.common)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil
	}
	if b != nil && b.BaseOffset() >= end {
		t.common = end
		t.lacksEpochs = true
	}
	return err
}

// findings collects the input of rules.Decide that is at hand. It suffices to tell whether the action is rules.Copy.
func (f *fetcher) findings(t *task) *rules.Findings {
	role := t.partition.State()
	o := t.partition.Offsets()
	found := &rules.Findings{
		Names: t.Names, Log: role.Mirrored, Start: o.Start, Common: t.common, End: o.End, Floor: o.Start,
		Comparison: t.comparison, OutOfRange: t.outOfRange, SourceEpoch: t.sourceEpoch,
		SkipGaps: f.current().Spec.SkipGaps, OwnRetention: f.current().OwnRetention(t.Topic),
		SameTopic: t.sourceID != model.TopicID{} && role.Mirror != nil && t.sourceID == role.Mirror.SourceID,
	}
	if t.partition.HasRemoteOnly() {
		found.Floor = role.Remote.End
	}
	return found
}

// resolveProbes handles the probes that did not allow copying to continue at once. It submits the change that
// rules.Decide asks for, and ends the attempts of the changed partitions.
func (f *fetcher) resolveProbes(ctx context.Context, probes []*task) error {
	if len(probes) == 0 {
		return nil
	}
	slices.SortFunc(probes, byName)
	starts, err := f.listOffsets(probes, earliest)
	if err != nil {
		return err
	}
	ends, err := f.listOffsets(probes, latest)
	if err != nil {
		return err
	}
	var changes []logChange
	for _, t := range probes {
		if !t.fetchable() {
			continue
		}
		if t.uncommitted && ends[t] >= t.common { // unlike Fetch, ListOffsets fails until a new leader knows its high watermark
			t.err = errors.New("the source's leader had not yet committed all that is copied")
			continue
		}
		found := f.findings(t)
		found.SourceStart, found.SourceEnd = starts[t], ends[t]
		found.FirstStart = rules.FirstStart(note.FirstStarts.Of(f.current(), found.Topic), t.partition.Name().Partition)
		found.Reversible = t.common < found.End && t.common >= model.Offset(t.compactionHorizon.Load()) &&
			t.partition.Mirror().CheckTruncation(t.common) == nil
		if found.OutOfRange && found.SourceStart > max(found.End, found.FirstStart) {
			found.Expired, t.err = f.hasExpired(ctx, t, found)
			if t.err != nil {
				continue
			}
		}
		plan := rules.Decide(found)
		if plan.Action == rules.Copy { // the probed batch is deleted at the source, but nothing after it is
			f.copyFrom(t, t.common)
			continue
		}
		change, err := f.changeFor(ctx, t, plan, found)
		t.err = err
		if err == nil {
			changes = append(changes, change)
		}
	}
	f.submitChanges(ctx, changes)
	for _, change := range changes {
		switch t := change.task; {
		case t.err != nil:
		case change.passes:
			f.copyFrom(t, starts[t])  // the offsets of the gap stay unused
			if starts[t] == ends[t] { // an empty batch makes both logs end at the same offset
				_, t.err = t.partition.Mirror().AppendMirrored(storage.EmptyBatch(starts[t]-1, starts[t], t.epoch), t.epoch, nil)
			}
		default:
			// End the attempt without reporting a failure. The next attempt starts from the changed log.
			t.err = errNewEpoch
			t.failures = 0
			if change.Cut != nil { // the horizon may be beyond the source's new end
				t.compactionHorizon.Store(0)
				t.probed = false
			}
		}
	}
	return nil
}

func (f *fetcher) copyFrom(t *task, offset model.Offset) {
	t.stage = copying
	t.next = offset
	f.session.reset()
}

// changeFor returns the change of the metadata that carries out a plan. It saves the records that the change truncates.
func (f *fetcher) changeFor(ctx context.Context, t *task, plan rules.Plan, found *rules.Findings) (change logChange, err error) {
	change = t.newChange()
	switch plan.Action {
	case rules.Copy:
	case rules.Halt:
		return haltChange(t, plan.Text), nil
	case rules.Forget:
		if found.Log.Cause().Decided() {
			change.Halt = new("")
		} else {
			change.SkipGap = new(false)
		}
	case rules.Truncate, rules.Recopy: // as the operator has decided, which ends the halt
		anew := plan.Action == rules.Recopy
		if anew {
			plan.Offset, err = t.partition.Mirror().SettledBelow(plan.Offset)
		}
		if err == nil {
			change, err = f.prepareTruncation(ctx, t, plan.Offset, found.End, plan.Text)
		}
		change.Halt, change.Anew = new(""), anew
		if anew && found.OwnRetention { // the records that stay may end below the source's start
			change.SkipGap = new(true)
		}
		return change, err
	case rules.Skip:
		change.Start = plan.Offset
	case rules.Pass:
		// The gap may have had the marker of an open transaction, and the producer's next marker must not end that.
		var settled model.Offset
		settled, err = t.partition.Mirror().SettledBelow(found.End)
		if err == nil && settled < found.End {
			change, err = f.prepareTruncation(ctx, t, settled, found.End, "a transaction was open before a gap")
			change.Anew, change.SkipGap = true, new(true)
			return change, err
		}
		change.SkipGap, change.passes = new(false), true
	}
	if plan.Text != "" {
		change.noteLoss(plan.Text)
	}
	return change, err
}

// listOffsets requests the source's earliest or latest offsets for tasks, which are sorted by name. A task for which the
// source returns no offset gets an error.
func (f *fetcher) listOffsets(tasks []*task, timestamp int64) (map[*task]model.Offset, error) {
	request := kmsg.NewPtrListOffsetsRequest()
	request.ReplicaID = -1
	for _, t := range tasks {
		name := t.partition.Name()
		if k := len(request.Topics); k == 0 || request.Topics[k-1].Topic != name.Topic {
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: name.Topic})
		}
		last := &request.Topics[len(request.Topics)-1]
		last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{
			Partition: int32(name.Partition), CurrentLeaderEpoch: int32(t.sourceEpoch), Timestamp: timestamp,
		})
	}
	r, err := roundTrip[*kmsg.ListOffsetsResponse](f.conn, request, 1, 7)
	if err != nil {
		return nil, err
	}
	answers := make(map[model.TopicPartition]kmsg.ListOffsetsResponseTopicPartition, len(tasks))
	for _, topic := range r.Topics {
		for _, p := range topic.Partitions {
			answers[model.TopicPartition{Topic: topic.Topic, Partition: model.Partition(p.Partition)}] = p
		}
	}
	offsets := make(map[*task]model.Offset, len(tasks))
	for _, t := range tasks {
		p, found := answers[t.partition.Name()]
		offsets[t] = model.Offset(p.Offset)
		if p.ErrorCode != 0 {
			t.err = sourceError(p.ErrorCode)
		} else if !found || p.Offset < 0 {
			t.err = cmp.Or(t.err, errMissingInResponse)
		}
	}
	return offsets, nil
}

// stricter returns the lower of two limits. A negative one is none.
func stricter[N ~int64](a, b N) N {
	if a < 0 || b < 0 {
		return max(a, b)
	}
	return min(a, b)
}

// hasExpired judges whether the copy's retention would have deleted the records that the source has deleted before they were
// copied. It collects the facts for rules.Expiry.
func (f *fetcher) hasExpired(ctx context.Context, t *task, found *rules.Findings) (rules.Certainty, error) {
	values := t.partition.Values()
	if !values.Delete {
		return rules.Unexplained, nil
	}
	e := rules.Expiry{Now: time.Now(), Age: values.RetentionAge, Bytes: values.RetentionBytes}
	if !found.OwnRetention {
		// The source may have deleted by any limit that it has had since the copy was complete.
		e.Age, e.Bytes = stricter(e.Age, t.retentionAge), stricter(e.Bytes, t.retentionBytes)
		source, err := f.settingsOf(found.Topic) // the copy gets a change only some time later
		if err != nil {
			return rules.Unexplained, err
		}
		if ms, ok := source.number("retention.ms"); ok {
			e.Age = stricter(e.Age, settings.Milliseconds(ms))
		}
		if bytes, ok := source.number("retention.bytes"); ok {
			e.Bytes = stricter(e.Bytes, bytes)
		}
		e.Complete, e.FirstCopy = f.progressOf(t).catchUp.at, found.NeverFilled()
		if e.Complete.IsZero() { // a new leader in a first copy; the missing records have followed the newest copied one
			newest, ok, err := t.partition.Lookup().MaxTimestamp(ctx, t.epoch, partition.ReadUncommitted)
			if err != nil {
				return rules.Unexplained, err
			}
			if ok && newest.Timestamp > 0 {
				e.Complete = newest.Timestamp.Time()
			}
		}
	}
	if found.SourceStart == found.SourceEnd {
		return e.Expired(), nil
	}
	// The sample does not wait for the rate, since retention would move the source's start again meanwhile.
	sample, err := f.conn.read(t.partition.Name(), t.sourceEpoch, found.SourceStart, sampleBytes)
	if err != nil {
		return rules.Unexplained, err
	}
	if batches := slices.Collect(rules.Batches(sample.Batches)); len(batches) > 0 {
		first, last := batches[0], batches[len(batches)-1]
		if first.MaxTimestamp() > 0 {
			e.Next = first.MaxTimestamp().Time()
		}
		// The estimate is for a source that tells no sizes, or only that of its disk.
		perOffset := float64(len(sample.Batches)) / float64(max(last.NextOffset()-first.BaseOffset(), 1))
		e.EstimatedBytes = int64(min(perOffset*float64(found.SourceEnd-found.SourceStart), math.MaxInt64/2))
	}
	if e.Bytes >= 0 {
		e.SourceBytes = max(int64(len(sample.Batches)), f.conn.sizeOf(t))
	}
	return e.Expired(), nil
}

// sizeOf returns the bytes of a partition on the broker's disk, or 0 if it does not tell.
func (c *conn) sizeOf(t *task) (size int64) {
	name := t.partition.Name()
	r, err := roundTrip[*kmsg.DescribeLogDirsResponse](c, &kmsg.DescribeLogDirsRequest{
		Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: name.Topic, Partitions: []int32{int32(name.Partition)}}},
	}, 0, 4)
	if err != nil {
		return 0
	}
	for _, dir := range r.Dirs {
		for _, topic := range dir.Topics {
			for _, p := range topic.Partitions {
				size = max(size, p.Size)
			}
		}
	}
	return size
}
