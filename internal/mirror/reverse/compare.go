package reverse

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Truncation is a range [From, To) of offsets that the reversal saves, and removes from the old side's log.
type Truncation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// File is the path of the saved records where the command runs, if it has written one.
	File string `json:"file,omitempty"`
}

// UncuttableError refuses a reversal, because some of the old side's logs start beyond their common points.
type UncuttableError struct{ Partitions []mirrorjob.Uncuttable }

func (e *UncuttableError) Error() string {
	topics := map[string]bool{}
	for _, p := range e.Partitions {
		topics[p.Topic] = true
	}
	return fmt.Sprintf("on the old side, %s; nothing was truncated. %s reverses the other topics. A log's start cannot "+
		"go back, so these can follow once their logs here start as late. Or read what you need there, and delete the topics there for a new copy",
		e.Partitions[0].Reason, printable.Command("--exclude-topics %.1000s", printable.List(literals(slices.Sorted(maps.Keys(topics)))...)))
}

// comparison is what has to change at the old side before the adopted topics can follow.
type comparison struct {
	// logs has the adopted partitions, in order, and points their common points, by topic.
	logs        []*commonPointSearch
	points      map[string][]model.Offset
	truncations []Truncation
	restarts    []mirrorjob.Restart
	recopied    map[string]model.Offset
	offsets     []mirrorjob.OffsetChange
	// cut is set if the old side loses records of any topic in this reversal, or in another one of the mirror.
	cut bool
	// savedEarlier has the files of an interrupted run that has cut records.
	savedEarlier []mirrorjob.Save
	account      loss.Account
}

// compare compares the two sides' logs and groups. It returns an *UncuttableError if a log cannot be truncated. held says that
// the old side has the topics in its mirror.
func (r *Reversal) compare(ctx context.Context, held bool) (*comparison, error) {
	logs, err := r.commonPoints(ctx, r.Plan.Follow.adoptions)
	if err != nil {
		return nil, err
	}
	erased, err := client.Erasures(ctx, r.promoted)
	if err != nil {
		return nil, err
	}
	missed, err := r.missedTombstones(ctx, logs)
	if err != nil {
		return nil, err
	}
	byName := map[model.TopicPartition]*commonPointSearch{}
	for _, s := range logs {
		byName[s.TopicPartition] = s
		s.nextStart, s.missedTombstones = max(s.oldStart, int64(erased[s.Topic][s.Partition])), missed[s.TopicPartition]
		// A new copy would lack the history that only the old side has. Its fetcher then looks for deleted keys itself.
		s.anew = s.missedTombstones && compacts(s.old) && s.promotedStart <= s.nextStart
	}
	for {
		c := &comparison{logs: logs, points: map[string][]model.Offset{}, truncations: []Truncation{}}
		for _, s := range logs {
			c.add(s)
		}
		checked, err := r.old.ask(ctx, mirrorjob.Reverse{Step: mirrorjob.StepCheck, Points: c.points, Restarts: c.restarts})
		if err != nil {
			return nil, fmt.Errorf("the old side: %w", err)
		}
		if len(checked.Uncuttable) == 0 {
			c.cut, c.recopied = checked.HasCut, checked.Recopied
			if c.account, err = r.recordsLost(ctx, c, checked.Unsettled); err != nil {
				return nil, fmt.Errorf("count the records that the old side loses: %w", err)
			}
			r.addEarlierCuts(c, checked.Saves)
			return c, r.planOffsets(ctx, c, held)
		}
		var refused []mirrorjob.Uncuttable
		for _, u := range checked.Uncuttable { // a log that cannot be cut is saved, and copied anew
			s := byName[model.TopicPartition{Topic: u.Topic, Partition: u.Partition}]
			if u.Cause == mirrorjob.CauseTrimmed || s.anew {
				refused = append(refused, u)
			}
			s.anew = true
		}
		if len(refused) > 0 {
			return nil, &UncuttableError{refused}
		}
	}
}

// add adds the result of a partition's search. Partitions are added in order.
func (c *comparison) add(s *commonPointSearch) {
	point := s.common
	// A log start cannot go back, so a log that begins above both offsets is refused as trimmed.
	if (s.anew || s.nextStart > s.common) && s.oldStart <= max(s.common, s.promotedStart) {
		c.restarts = append(c.restarts, mirrorjob.Restart{Topic: s.Topic, Partition: s.Partition, Start: model.Offset(s.nextStart), Compacted: s.anew})
		if s.oldStart == s.oldEnd { // an interrupted run may have emptied the log, which must not rewind its groups
			point = int64(s.atPromotion.End)
		}
	}
	c.points[s.Topic] = append(c.points[s.Topic], model.Offset(point))
}

func compacts(t loss.Topic) bool { return model.CleanupPolicy(t.Settings["cleanup.policy"]).Compacts() }

// missedTombstones returns the partitions in which the promoted cluster may have removed tombstones or markers that the
// old side has never got. That is so if compaction has passed the common point, and the promotion was longer ago than
// delete.retention.ms. Following from the common point would then keep deleted keys, so the old side copies these
// partitions anew, unless it does not compact them or has older records.
//
// The old side's fetchers look for deleted keys too, but they can judge only those from the promoted log's start on.
func (r *Reversal) missedTombstones(ctx context.Context, logs []*commonPointSearch) (map[model.TopicPartition]bool, error) {
	points, missed := map[string][]model.Offset{}, map[model.TopicPartition]bool{}
	now := time.Now()
	for _, s := range logs {
		keptMs, err := strconv.ParseInt(s.promoted.Settings["delete.retention.ms"], 10, 64)
		if err == nil && now.Sub(r.promoted.topic(s.Topic).Since).Milliseconds() > keptMs && compacts(s.promoted) {
			points[s.Topic] = append(points[s.Topic], model.Offset(s.common))
			missed[s.TopicPartition] = s.hasOnlyOlderRecords()
		}
	}
	// The question whether the promoted cluster could go back to the points tells how far it has compacted. It tells nothing
	// at or below a log's start, so there any of the old side's records may have had a tombstone.
	checked, err := r.promoted.ask(ctx, mirrorjob.Reverse{Step: mirrorjob.StepCheck, Points: points})
	for _, p := range checked.Uncuttable {
		if p.Cause != mirrorjob.CauseTrimmed {
			missed[model.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = true
		}
	}
	return missed, err
}

const (
	// retryTimeout is how long a read waits for a partition that has no leader.
	retryTimeout = 30 * time.Second
	// windowsMax bounds the total size of all partitions' comparison windows, in offsets, and so the memory for
	// headers.
	windowsMax = 1 << 20
)

// batchHeader holds the fields that identify a record batch. The batch covers the offsets [base, next).
type batchHeader struct {
	base, next int64
	producer   record.Producer
	epoch      model.LeaderEpoch
	crc        uint32
	rewritten  bool // compaction has rewritten the batch, which changes its CRC
	empty      bool
}

func headerOf(b record.Batch) batchHeader {
	return batchHeader{
		base: int64(b.BaseOffset()), next: int64(b.NextOffset()), epoch: b.LeaderEpoch(), crc: b.CRC(),
		producer:  record.Producer{ID: b.ProducerID(), Epoch: b.ProducerEpoch(), BaseSequence: b.BaseSequence()},
		rewritten: b.Count() <= b.LastOffsetDelta() || b.Attributes().DeleteHorizon(), empty: b.Count() == 0,
	}
}

// isPlaceholder reports whether the batch only stands for batches that compaction has removed. It tells nothing about them.
func (h batchHeader) isPlaceholder() bool { return h.empty && h.producer.ID < 0 }

// commonPointSearch finds a partition's common point: the offset below which the logs of the promoted cluster and of
// the old side are equal. Usually that is the log end offset at the promotion. It is lower if the old side has
// truncated its log since, or if the failover has written transaction markers. The search compares batch headers
// backwards, in windows of growing size, until it finds an equal batch.
//
// Example: the partition was promoted at offset 100. After an unclean election the old side truncated to 97, and
// appended other batches of one record each. The window [99, 100) differs. In the next window, [95, 99), the batches at
// 95 and 96 are equal, so the common point is 97.
type commonPointSearch struct {
	model.TopicPartition
	// old and promoted are the two clusters' topics.
	old, promoted loss.Topic
	// atPromotion has the log end offset at the promotion (End), and the old side's leader epochs below it (Epochs).
	atPromotion model.MirroredLog
	// oldStart and oldEnd are the old side's log start and end offsets. floor is the higher of the two clusters' log
	// start offsets: nothing below it can be compared.
	oldStart, oldEnd, promotedStart, floor int64
	// windowEnd is the exclusive end of the next window. It moves down towards floor.
	windowEnd int64
	// common is an upper bound for the common point. It never rises, and is the result once the search has ended.
	common int64
	// unproven is the lowest old batch that neither a batch nor an epoch of the promoted cluster shows to be equal, or nil.
	unproven *batchHeader
	// differs is set once any batch has differed. done is set once a window had an equal batch, or reached floor.
	differs, done bool
	// promotedBatches and oldBatches are the two clusters' batches in the current window, in offset order.
	promotedBatches, oldBatches []batchHeader
	// nextStart is the old side's log start after a reversal to chronik, and anew is set if that copies the log anew.
	// missedTombstones is set if it may never get some tombstones.
	nextStart              int64
	anew, missedTombstones bool
	taken
}

// tailStart returns the first offset of the records that only the old side has.
func (s *commonPointSearch) tailStart() int64 { return max(s.common, s.oldStart) }

// hasOnlyOlderRecords reports whether the old side keeps records, all of them below the start of a promoted log that has
// been written since the common point.
func (s *commonPointSearch) hasOnlyOlderRecords() bool {
	promotedEnd, _ := s.promoted.Partitions[s.Partition].End.Value()
	return s.oldStart < s.common && s.common <= s.promotedStart && s.common < promotedEnd
}

// compare compares the batches of the window [from, windowEnd), lowers common to the first difference, and moves the
// window down. An old batch that compaction has removed from the promoted cluster is judged by its leader epoch alone.
// If that is unknown too, it counts as different in a log that has no equal batch and shows a loss: the old side may have
// written other records at those offsets.
func (s *commonPointSearch) compare(from int64) {
	equalTo := int64(-1) // the end of the last equal batch in this window
	promoted := s.promotedBatches
	for _, old := range s.oldBatches {
		for len(promoted) > 0 && (promoted[0].next <= old.base || promoted[0].isPlaceholder()) {
			promoted = promoted[1:]
		}
		epoch := s.atPromotion.SourceEpochAt(model.Offset(old.base))
		overlap := len(promoted) > 0 && promoted[0].base < old.next
		spansPromotion := old.next > int64(s.atPromotion.End)
		epochDiffers := epoch != model.NoLeaderEpoch && epoch != old.epoch
		batchDiffers := overlap && !sameBatch(promoted[0], old)
		switch {
		case old.epoch == model.NoLeaderEpoch: // message format v0 or v1: each side converts it differently, so assume equality
			equalTo = min(old.next, s.common)
		case spansPromotion || epochDiffers || batchDiffers:
			s.differs = true
			s.common = min(s.common, max(old.base, s.oldStart))
			if overlap {
				s.common = min(s.common, max(promoted[0].base, s.oldStart))
			}
		case overlap || epoch != model.NoLeaderEpoch:
			equalTo = old.next
		case !old.empty && (s.unproven == nil || old.base < s.unproven.base):
			s.unproven = &old
		}
		if s.differs && old.next > s.common {
			break
		}
	}
	if equalTo >= 0 && s.differs {
		s.common = min(s.common, equalTo)
	}
	s.done = equalTo >= 0 || from == s.floor
	hasLost := s.differs || s.oldEnd < int64(s.atPromotion.End)
	if s.done && equalTo < 0 && hasLost && s.unproven != nil {
		s.common = min(s.common, max(s.unproven.base, s.oldStart))
	}
	s.windowEnd, s.promotedBatches, s.oldBatches = from, nil, nil
}

// sameBatch reports whether two headers belong to copies of one batch. CRCs count only if neither copy is compacted.
func sameBatch(a, b batchHeader) bool {
	crcAgrees := a.crc == b.crc || a.rewritten || b.rewritten
	return a.base == b.base && a.next == b.next && a.producer == b.producer && crcAgrees
}

// commonPoints finds the common point of every partition of topics. It returns the finished searches in order.
func (r *Reversal) commonPoints(ctx context.Context, names []string) (searches []*commonPointSearch, _ error) {
	r.options.Progress("Asking the partitions' leaders", 0, 0)
	asking, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	promoted, err := holdings.Topics(asking, r.promoted.Cluster, names...)
	if err != nil {
		return nil, err
	}
	old, err := holdings.Topics(asking, r.old.Cluster, names...)
	if err != nil {
		return nil, fmt.Errorf("the old side: %w", err)
	}
	for _, name := range names {
		for i, p := range r.promoted.topic(name).Partitions {
			s := &commonPointSearch{
				Topic: name, Partition: model.Partition(i), old: old[name], promoted: promoted[name],
				atPromotion: model.MirroredLog{End: max(p.End, 0), Epochs: p.Epochs},
			}
			if i >= len(s.promoted.Partitions) {
				return nil, fmt.Errorf("topic %s has just changed; run the command again", name)
			}
			s.promotedStart, _ = s.promoted.Partitions[i].Start.Value()
			if i < len(s.old.Partitions) { // the others were added here
				s.oldStart, _ = s.old.Partitions[i].Start.Value()
				s.oldEnd, _ = s.old.Partitions[i].End.Value()
			}
			s.floor, s.common = max(s.promotedStart, s.oldStart), min(int64(s.atPromotion.End), s.oldEnd)
			s.windowEnd, s.done = s.common, s.common <= s.floor
			searches = append(searches, s)
		}
	}
	isDone := func(s *commonPointSearch) bool { return s.done }
	unfinished := slices.DeleteFunc(slices.Clone(searches), isDone)
	total := int64(len(unfinished))
	for window := int64(1); len(unfinished) > 0; window = max(min(window*4, windowsMax/int64(len(unfinished)+1)), 1) {
		r.options.Progress("Partitions compared", total-int64(len(unfinished)), total)
		if err := r.compareWindow(ctx, unfinished, window); err != nil {
			return nil, fmt.Errorf("compare the logs: %w", err)
		}
		unfinished = slices.DeleteFunc(unfinished, isDone)
	}
	return searches, nil
}

// compareWindow reads each search's next window from both clusters and compares it.
func (r *Reversal) compareWindow(ctx context.Context, searches []*commonPointSearch, window int64) error {
	bounds := func(s *commonPointSearch) (from, to int64) { return max(s.windowEnd-window, s.floor), s.windowEnd }
	for _, reader := range []*scan.Reader{r.promoted.reader, r.old.reader} {
		err := readEach(ctx, reader, searches, bounds, func(s *commonPointSearch, b record.Batch) {
			if reader == r.old.reader {
				s.oldBatches = append(s.oldBatches, headerOf(b))
			} else {
				s.promotedBatches = append(s.promotedBatches, headerOf(b))
			}
		})
		if err != nil {
			return err
		}
	}
	for _, s := range searches {
		from, _ := bounds(s)
		s.compare(from)
	}
	return nil
}

// readEach visits the batches that each partition has within its bounds.
func readEach(
	ctx context.Context, reader *scan.Reader, logs []*commonPointSearch,
	bounds func(*commonPointSearch) (from, to int64), visit func(*commonPointSearch, record.Batch),
) error {
	var ranges []scan.Range
	byPartition := map[scan.Range]*commonPointSearch{}
	for _, s := range logs {
		at := scan.Range{Topic: s.Topic, Partition: int32(s.Partition)}
		byPartition[at] = s
		at.From, at.To = bounds(s)
		ranges = append(ranges, at)
	}
	return reader.Read(ctx, ranges, scan.Visitor{Batch: func(at scan.Range, b record.Batch) error {
		if int64(b.BaseOffset()) < at.To {
			visit(byPartition[scan.Range{Topic: at.Topic, Partition: at.Partition}], b)
		}
		return nil
	}})
}
