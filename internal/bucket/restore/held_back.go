package restore

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// A point that holds partitions back is no consistent cut. The base, the last point that covered them, is one. So a producer
// that has since committed a transaction which touches such a partition goes back to the base: all its later transactions are
// aborted, in every partition. No clock is involved. One node decides this, and the replicas follow its amendments.

const (
	offsetsTopic    = "__consumer_offsets"
	shareStateTopic = "__share_group_state"
)

// amendment is how the replicas of a partition depart from the point.
type amendment struct {
	// AbortFrom has the offset from which a producer's commit markers become abort markers.
	AbortFrom map[model.ProducerID]model.Offset `json:"abort_from,omitempty"`
	// Of the transactions that are open at the end, those of Commit are committed, those of Leave are left to their
	// coordinators, and all others are aborted.
	Commit []model.ProducerID `json:"commit,omitempty"`
	Leave  []model.ProducerID `json:"leave,omitempty"`
	// Lowered has the records to append to offsetsTopic or shareStateTopic.
	Lowered []offsetCommit `json:"lowered,omitempty"`
	// DownloadFrom is set if the remote log has records that are now aborted. It replaces logPlan.localStart, and the
	// partition gets remote, which ends there, or no remote log.
	DownloadFrom *model.Offset `json:"download_from,omitempty"`
	remote       *model.RemoteLog

	// aborted counts the committed offsets that are aborted, of which first is the lowest.
	aborted int64
	first   model.Offset
}

// offsetCommit is a record of offsetsTopic.
type offsetCommit struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
	at    model.Offset
}

// applyTo returns the plan of a log with the amendment, which may be nil.
func (a *amendment) applyTo(l logPlan) logPlan {
	if a != nil && a.DownloadFrom != nil {
		l.localStart = *a.DownloadFrom
	}
	return l
}

// abortIn returns batches with the markers of AbortFrom replaced. a may be nil.
func (a *amendment) abortIn(batches []byte) (changed []byte, _ error) {
	if a == nil || len(a.AbortFrom) == 0 {
		return batches, nil
	}
	err := point.EachBatch(batches, func(b record.Batch) error {
		m, isMarker, err := b.Marker()
		if from, ok := a.AbortFrom[b.ProducerID()]; ok && isMarker && b.BaseOffset() >= from {
			m.Type = record.ControlAbort
			b = record.ControlBatch(m)
		}
		changed = append(changed, b...)
		return err
	})
	return changed, err
}

// endTransactions ends the transactions that the coordinators would not end, or would end wrongly. The markers follow the
// restored records.
func (r *replica) endTransactions(at model.Timestamp) error {
	if r.amendment == nil {
		return nil
	}
	for _, t := range r.log.OpenTransactions(nil) {
		outcome := record.ControlAbort
		if slices.Contains(r.amendment.Commit, t.Producer) {
			outcome = record.ControlCommit
		} else if slices.Contains(r.amendment.Leave, t.Producer) {
			continue
		}
		if _, err := r.log.AppendFollower(marker(outcome, t, max(r.log.EndOffset(), r.end), r.epoch, at)); err != nil {
			return err
		}
	}
	return nil
}

// lowerOffsets appends amendment.Lowered, each record in a batch of its own, so that none gets too large.
func (r *replica) lowerOffsets(at model.Timestamp) error {
	if r.amendment == nil {
		return nil
	}
	for _, c := range r.amendment.Lowered {
		b := record.NewBuilder(record.BuildOptions{BaseOffset: r.log.EndOffset(), LeaderEpoch: r.epoch})
		b.Append(at, c.Key, c.Value)
		if _, err := r.log.AppendFollower(b.Build()); err != nil {
			return err
		}
	}
	return nil
}

// amend sets the amendments of a plan whose point holds partitions back, and their account.
func (p *plan) amend(ctx context.Context) error {
	p.amendments = make(map[partitionID]*amendment)
	if len(p.point.HeldBack) == 0 {
		return p.lowerGroups(ctx)
	}
	h, err := readHistory(ctx, p.survey.storeOf, p.point)
	if err == nil {
		err = p.amendLogs(ctx, h)
	}
	doubt, based := "the store had lost the restore point or the records that would tell", p.point.Base != nil
	if point.IsDamage(err) { // what is open might stay so for ever, or be committed with its producer's next transaction
		based, doubt, p.amendments, p.ofAmendments = false, "the records that would tell cannot be read", map[partitionID]*amendment{}, nil
		for id := range partitionsOf(p.point.Image.Topics.Sorted()) {
			p.amendments[id] = new(amendment)
		}
		p.ofAmendments.Add(loss.KindGroup, "*", "groups may stand beyond the end of a partition that is held back: %s", doubt).Uncounted()
	} else if err != nil {
		return fmt.Errorf("look for the transactions that touch a partition which is held back: %w", err)
	}
	var split []string
	for _, held := range p.point.HeldBack {
		t := p.point.Image.Topics.ByID(held.Topic)
		if t == nil { // it is left out
			continue
		}
		name := model.TopicPartition{Topic: t.Name, Partition: held.Partition}.String()
		if held.Transactions && (!based || held.Since == 0) {
			split = append(split, name)
		}
	}
	if len(split) > 0 {
		p.ofAmendments.Add(loss.KindTransaction, "*", "one that involves %s may be restored in part: %s", abbreviate(split), doubt).Uncounted()
	}
	return nil
}

// lowerGroups amends a point that holds nothing back. No transaction is aborted, but groups may stand beyond the end of an
// untiered partition that was offline.
func (p *plan) lowerGroups(ctx context.Context) error {
	if p.point.Image.Topics.ByName(offsetsTopic) == nil || p.coversAll() {
		return nil
	}
	h, err := readHistory(ctx, p.survey.storeOf, p.point)
	if err == nil {
		h.base, h.untold = &point.Base{Key: p.point.Key}, nil
		err = p.amendLogs(ctx, h)
	}
	maps.DeleteFunc(p.amendments, func(_ partitionID, a *amendment) bool { return len(a.Lowered) == 0 })
	return p.tolerateDamage(err, "consumer")
}

func (p *plan) coversAll() bool {
	return !slices.ContainsFunc(p.point.Image.Topics.Sorted(), func(t *meta.Topic) bool {
		return slices.ContainsFunc(p.point.Partitions[t.ID], func(part point.Partition) bool { return part.Coverage != point.Covered })
	})
}

// tolerateDamage returns the error of reading some groups' positions, unless it is damage, which needs a consent of its own.
func (p *plan) tolerateDamage(err error, groupType string) error {
	if !point.IsDamage(err) {
		return err
	}
	p.ofAmendments.Expect(loss.KindGroup, "*", "%s groups may stand beyond the end of a partition that the point does not cover, "+
		"since their positions cannot be read; reset them before producers start", groupType)
	return nil
}

// uncoveredEnd returns the end of a partition that a point does not cover, and the greatest offset for any other.
func uncoveredEnd(p *point.Point, topic model.TopicID, n model.Partition) model.Offset {
	if parts := p.Partitions[topic]; uint(n) < uint(len(parts)) && parts[n].Coverage != point.Covered {
		return parts[n].Cut
	}
	return math.MaxInt64
}

// lowerShares amends the share groups' states that reach beyond the end of a partition, which the point then does not cover.
func (s *Service) lowerShares(ctx context.Context, p *plan) error {
	image, from, last := p.point.Image, make(point.Starts), make(map[model.Partition]map[string][]byte)
	states := image.Topics.ByName(shareStateTopic)
	if states == nil || p.coversAll() {
		return nil
	}
	for n := range model.Partition(len(states.Partitions)) {
		from.Set(states.ID, n, 0)
		last[n] = make(map[string][]byte)
	}
	logs := point.LogReader{Remote: logReader(p.survey.storeOf), StoreOf: p.survey.storeOf}
	err := logs.Read(ctx, p.point, from, func(_ model.TopicID, n model.Partition, b record.Batch) error {
		return point.EachRecord(b, func(r record.Record) { last[n][string(r.Key)] = bytes.Clone(r.Value) })
	})
	if err != nil {
		return p.tolerateDamage(err, "share")
	}
	endOf := func(topic model.TopicID, n model.Partition) model.Offset { return uncoveredEnd(p.point, topic, n) }
	for i := model.Partition(0); err == nil && int(i) < len(states.Partitions); i++ {
		err = s.LowerShares(last[i], p.point.Time.Time(), endOf, func(group string, topic model.TopicID, n model.Partition, key, value []byte) {
			id := partitionID{states.ID, i}
			p.amendments[id] = cmp.Or(p.amendments[id], new(amendment))
			p.amendments[id].Lowered = append(p.amendments[id].Lowered, offsetCommit{Key: key, Value: value})
			p.ofAmendments.Expect(loss.KindGroup, group, "its position in %s-%d is lowered to %d, where the restored partition ends",
				image.Topics.ByID(topic).Name, n, endOf(topic, n))
		})
	}
	return err
}

// amendLogs reads the logs that may need an amendment, from where the base's remote logs end.
func (p *plan) amendLogs(ctx context.Context, h *history) error {
	scans, from := make(map[partitionID]*scan), make(point.Starts)
	for id, t := range partitionsOf(p.point.Image.Topics.Sorted()) {
		name := model.TopicPartition{Topic: t.Name, Partition: id.partition}
		if !h.held[name] && !h.mayGoBack(t.Name) && t.Name != offsetsTopic || t.Name == point.TransactionTopic {
			continue
		}
		scans[id] = &scan{history: h, name: name, open: make(map[model.ProducerID]*part), commits: make(map[string]offsetCommit)}
		var then point.BaseCut
		if cuts := h.base.Cuts[id.topic.String()]; int(id.partition) < len(cuts) {
			then = cuts[id.partition]
			scans[id].cut, scans[id].complete = then.Cut, !then.Partial
		}
		if t.Name == offsetsTopic {
			then.From = 0
		}
		from.Set(id.topic, id.partition, then.From)
	}
	err := h.logs.Read(ctx, p.point, from, func(topic model.TopicID, n model.Partition, b record.Batch) error {
		return scans[partitionID{topic, n}].add(b)
	})
	if err != nil {
		return err
	}
	base, err := h.readBase(ctx)
	if err != nil {
		return err
	}
	for _, id := range slices.SortedFunc(maps.Keys(scans), p.survey.compare) {
		s := scans[id]
		s.finish()
		p.amendments[id] = &s.amendment
		p.ofAmendments = append(p.ofAmendments, s.lower()...)
		if s.aborted == 0 {
			continue
		}
		e := loss.Entry{
			Kind: loss.KindTransaction, Name: s.name.String(), Offsets: new(loss.Exactly(s.aborted)),
			Reason: fmt.Sprintf("committed records from offset %d on are aborted, since their producers' transactions after %s may touch "+
				"a partition that is held back", s.first, formatTime(h.base.Time)),
		}
		t := p.point.Image.Topics.ByID(id.topic)
		if l := planLog(p.point, t, id.partition); l.remote != nil && s.first < l.remote.End {
			if l.remote.Compacted {
				e.Reason, e.Offsets = e.Reason+"; compaction may have removed their keys' earlier values", new(loss.AtLeast(s.aborted))
			}
			if err := s.replaceRemote(ctx, base, id, l); err != nil {
				return err
			}
		}
		p.ofAmendments = append(p.ofAmendments, e)
	}
	return nil
}

// scan follows the transactions in one log.
type scan struct {
	*history
	amendment
	name model.TopicPartition
	// cut is the log's end in the base. complete is set if the base has all records of the transactions that it has decided.
	cut      model.Offset
	complete bool
	open     map[model.ProducerID]*part
	// commits has, by key, the groups' offsets in the partitions that the point does not cover.
	commits map[string]offsetCommit
}

// part is what a transaction has written to a log.
type part struct {
	first   model.Offset
	records int64
	commits []offsetCommit
}

func (s *scan) add(b record.Batch) error {
	producer := b.ProducerID()
	t := s.open[producer]
	if b.Attributes().Control() {
		delete(s.open, producer)
		switch {
		case t == nil || b.Aborts():
		case b.BaseOffset() < s.cut || s.isDecidedInBase(producer, t) || !s.goesBack(producer):
			s.commit(t.commits)
		default:
			s.abort(t)
			if _, ok := s.AbortFrom[producer]; !ok {
				s.AbortFrom[producer] = b.BaseOffset()
			}
		}
		return nil
	}
	commits, err := s.commitsIn(b)
	if !b.Attributes().Transactional() {
		s.commit(commits)
		return err
	}
	if t == nil {
		t = &part{first: b.BaseOffset()}
		s.open[producer] = t
	}
	t.records, t.commits = t.records+int64(b.Count()), append(t.commits, commits...)
	return err
}

// isDecidedInBase reports whether a part belongs to the transaction that the base's coordinator was committing. That one has
// all its records below the cut, and the producer's next one has none.
func (s *scan) isDecidedInBase(producer model.ProducerID, t *part) bool {
	return slices.Contains(s.base.Committing, producer) && t.first < s.cut
}

func (s *scan) abort(t *part) {
	if s.aborted == 0 {
		s.first, s.AbortFrom = math.MaxInt64, make(map[model.ProducerID]model.Offset)
	}
	s.aborted, s.first = s.aborted+t.records, min(s.first, t.first)
}

// commit applies groups' offsets. The later record wins, whichever transaction ends first.
func (s *scan) commit(commits []offsetCommit) {
	for _, c := range commits {
		if c.at >= s.commits[string(c.Key)].at {
			s.commits[string(c.Key)] = c
		}
	}
}

func (s *scan) commitsIn(b record.Batch) (commits []offsetCommit, _ error) {
	if s.name.Topic != offsetsTopic {
		return nil, nil
	}
	err := point.EachRecord(b, func(r record.Record) {
		var k kmsg.OffsetCommitKey
		if k.ReadFrom(r.Key) != nil || k.Version > 1 {
			return
		}
		if t := s.point.Image.Topics.ByName(k.Topic); t != nil && uncoveredEnd(s.point, t.ID, model.Partition(k.Partition)) < math.MaxInt64 {
			commits = append(commits, offsetCommit{bytes.Clone(r.Key), bytes.Clone(r.Value), r.Offset})
		}
	})
	return commits, err
}

// finish decides on the transactions that are open at the log's end.
func (s *scan) finish() {
	for producer, t := range s.open {
		switch {
		case s.complete && s.isDecidedInBase(producer, t):
			s.Commit = append(s.Commit, producer)
			s.commit(t.commits)
		case !s.held[s.name] && !s.goesBack(producer):
			s.Leave = append(s.Leave, producer)
			if slices.Contains(s.committing, producer) {
				s.commit(t.commits)
			}
		case slices.Contains(s.committing, producer):
			s.abort(t)
		}
	}
}

// lower lowers the groups' offsets that lie beyond the end of their partitions, and returns the account of that.
func (s *scan) lower() (account loss.Account) {
	for _, key := range slices.Sorted(maps.Keys(s.commits)) {
		var k kmsg.OffsetCommitKey
		var v kmsg.OffsetCommitValue
		if k.ReadFrom([]byte(key)) != nil || v.ReadFrom(s.commits[key].Value) != nil { // a tombstone
			continue
		}
		end := int64(s.point.Partitions[s.point.Image.Topics.ByName(k.Topic).ID][k.Partition].Cut)
		if v.Offset <= end {
			continue
		}
		account = append(account, loss.Entry{
			Kind: loss.KindGroup, Name: k.Group, Offsets: new(loss.Exactly(v.Offset - end)), Expected: true, // the partition's entry needs the consent
			Reason: fmt.Sprintf("its offset in %s-%d is lowered from %d to %d, where the restored partition ends", k.Topic, k.Partition, v.Offset, end),
		})
		v.Offset, v.LeaderEpoch = end, int32(model.NoLeaderEpoch)
		s.Lowered = append(s.Lowered, offsetCommit{Key: []byte(key), Value: v.AppendTo(nil)})
	}
	return account
}

// replaceRemote gives a partition the base's remote log, since the point's lists the aborted records as committed. If that
// has expired (base is nil) or does not serve, the replicas download all, and the leader copies it anew.
func (s *scan) replaceRemote(ctx context.Context, base *point.Point, id partitionID, l logPlan) error {
	s.DownloadFrom = &l.start
	if base == nil {
		return nil
	}
	t := base.Image.Topics.ByID(id.topic)
	if t == nil || int(id.partition) >= len(t.Partitions) || l.localStart == l.start {
		return nil
	}
	then := *t.RemoteOf(id.partition)
	if then.Compacted || then.End <= l.start || then.End > s.first {
		return nil
	}
	damage, err := s.logs.Remote.Check(ctx, &then, tier.Check{From: l.start, To: then.End})
	if len(damage) == 0 {
		then.LocalStart = then.End
		s.DownloadFrom, s.remote = &then.End, &then
	}
	return err
}
