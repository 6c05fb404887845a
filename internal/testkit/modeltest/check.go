package modeltest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
)

// check ends a round. It heals the cluster, waits until it is stable, and compares each replica of each partition with
// the model by making it the leader.
func (w *world) check(arguments) bool {
	var views []*view
	producers := map[*partition]map[model.ProducerID]producerState{}
	topics := w.stabilize()
	if w.harmless {
		w.checkHarmless()
	}
	w.leadInTurn(placements(topics), func(led []*partition) {
		for _, p := range led {
			if producers[p] == nil {
				producers[p] = map[model.ProducerID]producerState{}
			}
			v := w.examine(p)
			views = append(views, v)
			w.checkRecords(v)
			w.checkProducers(v.leader, p, producers[p])
			w.checkShared(p)
			w.fetchAstray(v)
		}
		w.checkMembers()
		w.checkOffsets()
		w.checkSchemas()
	})
	for _, v := range views { // again: later replicas may have shown records that earlier ones lack
		w.checkRecords(v)
		v.partition.checked = v.end
	}
	for _, p := range w.partitions() {
		w.checkCopy(p)
	}
	if w.mirror != nil && !w.calm {
		w.mirror.apart = true
	}
	w.calm, w.damaged, w.checkedAt = true, false, time.Now()
	if w.following() {
		w.checkMirror()
	}
	w.checkKafkasFiles(w.nodes)
	if w.mirror != nil {
		w.checkKafkasFiles(w.mirror.standby.nodes)
	}
	return true
}

// leadInTurn makes each replica of some placements the leader, beginning with the present one. In each turn it calls visit
// with the model's partitions whose leader has not had a turn yet.
func (w *world) leadInTurn(all []placement, visit func([]*partition)) {
	turns := 0
	for i, p := range all {
		first := slices.Index(p.Replicas, p.Leader)
		all[i].Replicas = slices.Concat(p.Replicas[first:], p.Replicas[:first])
		turns = max(turns, len(p.Replicas))
	}
	for turn := range turns {
		if turn > 0 {
			all = slices.DeleteFunc(all, func(p placement) bool { return len(p.Replicas) <= turn })
			for i, p := range all {
				all[i].Replicas = slices.Concat(p.Replicas[1:], p.Replicas[:1])
			}
			w.lead(all)
		}
		visit(slices.DeleteFunc(w.partitions(), func(p *partition) bool {
			return !slices.ContainsFunc(all, func(at placement) bool { return at.topic == p.topic.name && at.Partition == p.number })
		}))
	}
}

// outwaitMoves waits until no reassignment without an answer can take effect any more. The cluster must be healed.
func (w *world) outwaitMoves() {
	if w.lateMoves {
		time.Sleep(lateMax)
		w.lateMoves = false
	}
}

// markersAfterUndeleteMax is how long an undeleted topic may wait for the markers of transactions that ended while it
// was deleted. Coordinators report those transactions as complete, and retry every second.
const markersAfterUndeleteMax = 3 * time.Second

// markersMax is how long coordinators take to write a transaction's markers, and to record that they have.
const markersMax = 200 * time.Millisecond

// stabilize heals the cluster and completes everything in flight. It returns the topics.
func (w *world) stabilize() []kmsg.MetadataResponseTopic {
	w.repairStore(nil)
	w.heal()
	w.checkBackup()
	w.outwaitMoves()
	w.uncordon()
	w.resolveSettings()
	w.resolveSchemas()
	w.awaitInSync()
	if w.damaged && len(w.members()) > 1 {
		w.awaitVotes()
	}
	for _, p := range w.producers {
		w.stabilizeProducer(p)
	}
	if w.undeleted {
		time.Sleep(markersAfterUndeleteMax)
		w.undeleted = false
	}
	time.Sleep(markersMax)
	topics := w.awaitInSync()
	w.checkTopics(topics)
	w.checkPolicies()
	for _, p := range w.partitions() {
		w.must("commit all of "+p.String(), func() error { return w.allCommitted(p) })
	}
	w.awaitRepair()
	w.repeatBackup()
	return topics
}

// allCommitted returns an error while a leader has records above its high watermark. A follower can be in the ISR
// before it has those.
func (w *world) allCommitted(p *partition) error {
	p.lastLeader = nil
	return w.atLeader(p, func(l leader) error {
		v := &view{leader: l, partition: p}
		mark, err := w.listOffset(v, latest, readUncommitted)
		if err != nil {
			return err
		}
		ends, err := w.epochEnds(v, l.epoch) // the current epoch ends with the log
		if err == nil && mark.Offset < ends[0].end {
			return fmt.Errorf("%s has the high watermark %d, and ends at %d", v, mark.Offset, ends[0].end)
		}
		return err
	})
}

var errTimePassed = errors.New("time has passed during the requests, so that the log may have been cleaned in between")

// examine reads a partition from its leader, and checks the leader's ListOffsets and OffsetForLeaderEpoch responses.
func (w *world) examine(p *partition) (v *view) {
	w.must("read "+p.String(), func() error {
		p.lastLeader = nil
		return w.atLeader(p, func(l leader) (err error) {
			w.quiesce()
			began := time.Now()
			if v, err = w.takeView(l, p); err != nil {
				return err
			}
			found, err := w.searchTimes(v)
			if err != nil {
				return err
			}
			ends, err := w.epochEnds(v, v.earlierEpochs()...)
			if err != nil {
				return err
			}
			if time.Since(began) > 0 { // as when a read waits for room in a tiny cache
				again, err := w.takeView(l, p)
				if err != nil || again.start != v.start || again.stable != v.stable || !slices.Equal(again.records, v.records) {
					return errTimePassed
				}
			}
			w.checkTimes(v, found)
			w.checkEpochs(v, ends)
			return w.checkLocalStart(v)
		})
	})
	return v
}

// checkRecords compares a view of a stable cluster with the model.
func (w *world) checkRecords(v *view) {
	p := v.partition
	for offset := v.end; offset < p.end; offset++ { // only markers may follow: a new coordinator repeats them
		if e := p.at[offset]; e != nil {
			w.fail(kindDiverged, "%s ends at %d, and another replica has %s", v, v.end, e)
		}
	}
	w.checkStable(v)
	visible := map[*entry]bool{}
	newest := map[string]*entry{} // the newest visible record of each key
	for _, s := range v.records {
		if s.visible {
			newest[s.entry.key] = s.entry
		}
		visible[s.entry] = s.visible
	}
	for _, e := range p.entries() {
		_, there := visible[e]
		if !e.committed() || e.offset < v.start || visible[e] || e.offset >= v.stable && there {
			continue
		}
		// A mirror aborts a transaction whose records and marker the source has compacted away, which hides its own copies of them.
		mayBeAborted := w.mirror != nil && e.batch.txn != nil
		if there && !mayBeAborted || !p.compactable(e, v.stable) {
			w.report(e.batch.txn.kindOr(kindLost), "%s does not serve %s under read_committed (in the log: %t)", v, e, there)
		} else if older := newest[e.key]; older != nil && !w.mayOutlive(older, e) && older.offset < e.offset {
			w.report(kindDeletedKey, "%s serves %s, and no longer %s", v, older, e)
		}
	}
}

// mayOutlive reports whether a record may be served although a later one of its key is gone. A mirror that has missed a key's
// last tombstone may keep an earlier one, which means the same.
func (w *world) mayOutlive(older, e *entry) bool {
	return e.missed || e.batch.partition.gaveUp(e.offset) || w.mirror != nil && older.tombstone
}

// checkStable checks that the last stable offset is where the first open transaction begins.
func (w *world) checkStable(v *view) {
	want, unseen := v.end, false
	for _, b := range v.partition.batches {
		if b.txn == nil || b.txn.outcome != open || b.attempts == 0 {
			continue
		}
		first := b.entries[0].offset
		if v.mirrored && first < v.start {
			return // the source may have deleted it before it was copied
		}
		if first != unknown {
			want = min(want, max(first, v.start))
		} else {
			unseen = true // it may be below the start
		}
	}
	if v.stable != want && !(unseen && v.stable == v.start) {
		w.report(kindStable, "%s has the last stable offset %d instead of %d (start %d, end %d)", v, v.stable, want, v.start, v.end)
	}
}

// searchTimes sends ListOffsets for the maximum timestamp and for some timestamps near those of the records. It returns
// the offsets by timestamp.
func (w *world) searchTimes(v *view) (map[int64]int64, error) {
	asked := []int64{maxTimestamp, 0}
	for i := 0; i < 2 && len(v.records) > 0; i++ {
		asked = append(asked, max(v.records[int(w.nextNumber()*7)%len(v.records)].timestamp, 0)+int64(i))
	}
	found := map[int64]int64{}
	for _, timestamp := range asked {
		answer, err := w.listOffset(v, timestamp, readUncommitted)
		if err != nil {
			return nil, err
		}
		found[timestamp] = answer.Offset
	}
	return found, nil
}

// checkTimes compares those offsets with the same replica's records, since each replica compacts on its own.
func (w *world) checkTimes(v *view, found map[int64]int64) {
	for asked, offset := range found {
		least := asked
		for _, s := range v.records {
			if asked == maxTimestamp {
				least = max(least, s.timestamp)
			}
		}
		want := int64(unknown)
		if i := slices.IndexFunc(v.records, func(s served) bool { return s.timestamp >= least }); i >= 0 {
			want = v.records[i].offset
		}
		if offset != want && !v.partition.gaveUp(want) && !v.partition.gaveUp(offset) {
			w.report(kindTime, "%s finds offset %d for timestamp %d instead of %d", v, offset, asked, want)
		}
	}
}

// epochEnd is an answer to OffsetForLeaderEpoch.
type epochEnd struct {
	epoch int32
	end   int64
}

// epochEnds asks a leader where some epochs end.
func (w *world) epochEnds(v *view, epochs ...int32) ([]epochEnd, error) {
	asked := kmsg.OffsetForLeaderEpochRequestTopic{Topic: v.partition.topic.name}
	for _, epoch := range epochs {
		asked.Partitions = append(asked.Partitions,
			kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: v.partition.number, CurrentLeaderEpoch: v.epoch, LeaderEpoch: epoch})
	}
	resp, err := ask[*kmsg.OffsetForLeaderEpochResponse](w, v.node, 4,
		&kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{asked}})
	if err != nil {
		return nil, err
	}
	var ends []epochEnd
	for _, answer := range resp.Topics[0].Partitions {
		if answer.ErrorCode != 0 {
			return nil, kerr.ErrorForCode(answer.ErrorCode)
		}
		ends = append(ends, epochEnd{answer.LeaderEpoch, answer.EndOffset})
	}
	return ends, nil
}

// earlierEpochs returns the epochs before the leader's. A restore or a mirror skips many, so after one it returns only the
// last ones, and those around the records'.
func (v *view) earlierEpochs() (epochs []int32) {
	first := int32(0)
	if v.partition.topic.restored || v.partition.floor > 0 {
		first = v.epoch - 20
		for _, s := range v.records {
			epochs = append(epochs, s.epoch-1, s.epoch, s.epoch+1)
		}
	}
	for epoch := first; epoch < v.epoch; epoch++ {
		epochs = append(epochs, epoch)
	}
	slices.Sort(epochs)
	return slices.DeleteFunc(slices.Compact(epochs), func(epoch int32) bool { return epoch < v.partition.floor || epoch >= v.epoch })
}

// checkEpochs checks where each earlier leader epoch ends. Above the log start, the responses must match the records and
// the responses of all other replicas.
func (w *world) checkEpochs(v *view, ends []epochEnd) {
	p := v.partition
	epochs := v.earlierEpochs()
	for i, now := range ends {
		epoch := epochs[i]
		for _, s := range v.records {
			if (s.epoch <= epoch) != (s.offset < now.end) {
				w.report(kindEpoch, "%s says that epoch %d ends at %d, and offset %d is of epoch %d", v, epoch, now.end, s.offset, s.epoch)
			}
		}
		before, known := p.epochEnds[epoch]
		if !known {
			p.epochEnds[epoch] = now
		} else if before != now && max(before.end, now.end) > v.start && !p.skipped(min(before.end, now.end), max(before.end, now.end)) {
			w.report(kindEpoch, "%s answers %+v for epoch %d, and a leader before it %+v (start %d)", v, now, epoch, before, v.start)
		}
	}
}
