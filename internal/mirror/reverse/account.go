package reverse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// recordsLost returns the account of the adopted topics' records. The truncation is expected, and so is an erasure. The old side
// loses nothing else, since the topics keep their settings and log starts. But it never gets what has expired at the promoted cluster.
// unsettled is mirrorjob.ReverseResult.Unsettled.
func (r *Reversal) recordsLost(ctx context.Context, c *comparison, unsettled map[string]model.Offset) (loss.Account, error) {
	if err := r.readTaken(ctx, c, unsettled); err != nil {
		return nil, err
	}
	old := loss.NewSide(loss.OldSide, loss.Intent{loss.Starts: "DeleteRecords has erased these records here"})
	unsent := loss.NewSide(loss.OldSide, loss.Intent{loss.Starts: "it never gets these records, since retention has deleted them here"})
	var findings loss.Account
	for _, s := range c.logs {
		old.AddLog(s.Topic, loss.Log(s.oldStart, s.oldEnd), loss.Log(min(s.nextStart, s.common), s.oldEnd))
		next := max(s.common, s.nextStart)
		first := max(next, s.promotedStart)
		unsent.AddLog(s.Topic, loss.Log(next, first), loss.Log(first, first))
		if s.cutFrom < s.oldEnd {
			c.truncations = append(c.truncations, Truncation{Topic: s.Topic, Partition: int32(s.Partition), From: s.cutFrom, To: s.oldEnd})
		}
		if s.tailRecords > 0 {
			e := s.entry(loss.KindPartition, s.cutFrom, s.oldEnd, "the log will end before these records")
			e.Committed = &s.tailRecords
			findings = append(findings, e)
		}
	}
	for _, s := range c.logs { // second, so that the partitions of a topic share a line
		if s.nextStart < s.common {
			findings = append(findings, s.findings()...)
		}
	}
	return append(loss.Of(time.Now(), old, unsent), findings...), nil
}

// addEarlierCuts adds what an interrupted run has cut, which the logs no longer show. saves has the old side's files.
func (r *Reversal) addEarlierCuts(c *comparison, saves []mirrorjob.Save) {
	plan := r.Plan.Follow
	repeated := setOf(r.promoted.facts.Reversing)
	if len(repeated)+len(plan.adoptions)+len(plan.New) == 0 { // only the deletion of the mirror is left
		repeated = setOf(plan.Kept)
	}
	if !c.cut || len(repeated) == 0 {
		return
	}
	c.savedEarlier = slices.DeleteFunc(saves, func(s mirrorjob.Save) bool { return !repeated[s.Topic] })
	has := "has"
	if len(c.savedEarlier) == 0 { // release 0.6 notes no files
		has = "may have"
	}
	c.account.Expect("reversal", r.options.Mirror, "an earlier run %s cut records; they are saved below mirror.truncated on the old side's "+
		"nodes, or in the directory of --save", has).Uncounted().Side = loss.OldSide
}

// oldErasures names the topics in which users have erased records at the old side that this cluster still has. A topic that was never
// mirrored has no record of that. It is named if its retention would have kept the last deleted record, but without advice.
func (r *Reversal) oldErasures(ctx context.Context, logs []*commonPointSearch) (findings loss.Account, _ error) {
	erased, err := client.Erasures(ctx, r.old)
	if err != nil {
		return nil, err
	}
	named := map[string]bool{}
	add := func(s *commonPointSearch, format string, offset int64) {
		if !named[s.Topic] {
			findings.Expect("erasure", s.String(), format, offset)
		}
		named[s.Topic] = true
	}
	wasStandby := r.promoted.facts.Replaced != nil || len(r.promoted.facts.Settings) > 0 // so it has that record
	err = readEach(ctx, r.promoted.reader, logs, func(s *commonPointSearch) (from, to int64) {
		if offset := int64(erased[s.Topic][s.Partition]); offset > s.promotedStart {
			add(s, "this cluster still has the records below offset %d, which DeleteRecords has erased at the old side; "+
				"chronik topic trim repeats that here", offset)
		} else if s.oldStart > s.promotedStart && !wasStandby && s.oldLimit("retention.bytes") < 0 {
			return s.oldStart - 1, s.oldStart
		}
		return 0, 0
	}, func(s *commonPointSearch, b record.Batch) {
		if ms := s.oldLimit("retention.ms"); ms < 0 || time.Since(b.MaxTimestamp().Time()).Milliseconds() < ms {
			add(s, "this cluster still has the records below offset %d, which the old side has deleted earlier than its retention says", s.oldStart)
		}
	})
	return findings, err
}

// oldLimit returns the old side's retention.ms or retention.bytes. It is negative if it deletes nothing.
func (s *commonPointSearch) oldLimit(setting string) int64 {
	if !model.CleanupPolicy(s.old.Settings["cleanup.policy"]).Deletes() {
		return -1
	}
	limit, _ := strconv.ParseInt(s.old.Settings[setting], 10, 64)
	return limit
}

// entry returns an expected loss of the old side's offsets [from, end).
func (s *commonPointSearch) entry(kind string, from, end int64, reason string) loss.Entry {
	return loss.Entry{
		Side: loss.OldSide, Kind: kind, Name: s.String(), Reason: reason, Expected: true, Offsets: new(loss.Exactly(end - from)),
		Records: &loss.Records{Topic: s.Topic, Partition: s.Partition, From: loss.Exactly(from), End: loss.Exactly(end)},
	}
}

// findings returns what a partition loses of the records between its new bounds.
func (s *commonPointSearch) findings() (findings loss.Account) {
	add := func(kind string, from loss.Number, expected bool, reason string) {
		e := s.entry(kind, 0, s.common, reason)
		e.Records.From, e.Expected = from, expected
		findings = append(findings, *e.Uncounted())
	}
	for _, id := range slices.Sorted(maps.Keys(s.open)) {
		t := s.open[id]
		e := s.entry(loss.KindTransaction, int64(t.First), int64(t.End), "it has aborted the transaction, and this cluster has committed it")
		was, ended := s.oldCommits[id]
		e.Offsets = nil // they stay
		if was {
			e.Reason, e.Committed = "it has committed the transaction, and this cluster has aborted it", &t.Records
		}
		if ended && was != s.promotedCommits[id] && s.promotedStart <= s.common {
			findings = append(findings, e)
		}
	}
	if s.anew {
		add(loss.KindPartition, loss.Exactly(s.nextStart), !s.differsInRetention() && s.promotedStart <= s.nextStart,
			"it is copied anew, without the records that compaction or retention has removed here")
	} else if s.missedTombstones {
		findings.Expect("erasure", s.String(), "compaction may have removed tombstones here that it never gets, so deleted keys may keep their "+
			"values there; if the partition halts for that, chronik mirror resume --recopy gives up its older records").Side = loss.OldSide
	}
	if s.cutFrom < s.common {
		e := s.entry(loss.KindTransaction, s.cutFrom, s.common, fmt.Sprintf("a transaction is open at offset %d, and retention has deleted some of it here, "+
			"so the truncation also takes records that both sides had", s.common))
		e.Expected, e.Offsets = false, nil // the partition's entry counts them
		findings = append(findings, e)
	}
	end, _ := s.promoted.Partitions[s.Partition].End.Value()
	if s.oldLimit("retention.bytes") >= 0 && end > s.common {
		add(loss.KindPartition, loss.Exactly(s.nextStart), true, "its retention.bytes also counts the records that it copies, and may delete older ones")
	}
	return findings
}

// differsInRetention reports whether the two sides' settings keep other records.
func (s *commonPointSearch) differsInRetention() bool {
	return slices.ContainsFunc(loss.Settings(), func(name string) bool { return s.old.Settings[name] != s.promoted.Settings[name] })
}

// ownHistory returns the topics in which the old side has another retention than the promoted cluster, or older records.
func (c *comparison) ownHistory() (topics []string) {
	for _, s := range c.logs {
		if s.differsInRetention() || s.promotedStart > s.nextStart {
			topics = append(topics, s.Topic)
		}
	}
	return slices.Compact(topics)
}

// planDeletedTopics lists the topics that were deleted here after their promotion, and that the old side still has. A chronik
// cluster treats them as any mirror treats a topic that its source has deleted or recreated. Otherwise they need consent, since
// clients that go back would see their records again.
func (r *Reversal) planDeletedTopics() {
	const reason = "the topic was deleted here after its promotion, and the old side still has it; "
	for _, name := range r.promoted.facts.Deleted {
		// The old side's mirror reports the deletion of a topic that it follows, and one that it has promoted is its own.
		held := inPhase(r.old.topic(name), model.MirrorHeld) // by an interrupted run
		takenOver := r.Plan.Follow != nil && r.old.topic(name) != nil && !slices.Contains(r.old.facts.Reversed, name)
		_, copiesAnother := r.old.otherMirrorOf(name)
		former, known := r.promoted.facts.FormerIDs[name]
		old, exists := r.old.metadata.Topics[name]
		switch selected := exists && len(r.options.Topics) == 0 && r.wanted(name) && !takenOver; {
		case r.Plan.Follow != nil && (held || selected && known && former == model.TopicID(old.ID) && !copiesAnother):
			r.Plan.Follow.retired = append(r.Plan.Follow.retired, adoptionOf(old))
			r.Plan.Account.Expect("erasure", name, reason+"it becomes read-only there, until you delete it")
		case selected && (r.Plan.Follow == nil || !known || former == model.TopicID(old.ID)):
			r.Plan.Account.Add("erasure", name, reason+"delete it there, or consent to keep it")
			r.deleted = append(r.deleted, name)
		}
	}
}

// planRights adds the rights that a reversal of the topics ends or brings back to the plan, and returns those that both sides have had.
func (r *Reversal) planRights(ctx context.Context, topics []string) (mirrorjob.SharedRights, error) {
	result, err := r.promoted.ask(ctx, mirrorjob.Reverse{Step: mirrorjob.StepRights, Topics: topics, Mirrors: r.Plan.Follow != nil})
	r.Plan.Account = append(r.Plan.Account, result.Account...)
	return result.Shared, err
}

// planSchemas adds an exception to the plan for each schema that keeps the old side's mirror from copying the registry.
func (r *Reversal) planSchemas(ctx context.Context) {
	if r.Plan.Follow == nil || r.Plan.Follow.spec.NoSchemas {
		return
	}
	promoted, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.promoted.Cluster)})
	if err != nil || promoted.Versions() == 0 { // an error only costs the warnings
		return
	}
	if old, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.old.Cluster)}); err == nil {
		for _, p := range schemacopy.Compare(promoted.Entries, old.Entries, schemacopy.Import).Conflicts() {
			r.Plan.Account.Add("schema", p.Key.String(),
				"on the old side %s; no schema is copied until you permanently delete the conflicting schema there", p.Reason)
		}
	}
}

// offsetRules decides what becomes of the offsets that the old side's groups have in the reversed topics.
//
// A group's offset is valid only if the records that the group has produced up to it are kept. Nothing tells which
// records those are. So once any record is cut from the old side, its groups go back to the promoted cluster's offsets,
// which match the records there. If none is cut, a group that never moved keeps the progress that it has made.
//
// Example: a group copies ten records from "in" to "out", and commits for the first time. A failover loses both the
// output and the commit. The reversal cuts the output, so it deletes the offset in "in", and the group starts again.
type offsetRules struct {
	promoted []mirrorjob.GroupOffset
	points   map[string][]model.Offset
	// cut is set if the old side loses records in any of the mirror's topics, now, earlier or later.
	cut bool
	// failedOver has the topics that a failover has moved. It moves all groups, apart from those that still run at the old side.
	failedOver map[string]bool
	// mirrored reports whether the mirror copies a group. The others' offsets are only lowered to the common points.
	mirrored func(group string) bool
}

type groupTopic struct{ group, topic string }

// changes returns the old side's offsets that are ahead of the promoted cluster's or of the log, sorted.
func (o offsetRules) changes(old []mirrorjob.GroupOffset) []mirrorjob.OffsetChange {
	promoted := map[mirrorjob.GroupPartition]model.Offset{}
	moved := map[groupTopic]bool{}
	for _, p := range o.promoted {
		promoted[p.GroupPartition] = p.Offset
		moved[groupTopic{p.Group, p.Topic}] = moved[groupTopic{p.Group, p.Topic}] || p.Moved
	}
	changes := []mirrorjob.OffsetChange{}
	for _, stored := range old {
		points := o.points[stored.Topic]
		if int(stored.Partition) >= len(points) {
			continue
		}
		c := mirrorjob.OffsetChange{GroupPartition: stored.GroupPartition, From: stored.Offset, To: min(stored.Offset, points[stored.Partition])}
		there, exists := promoted[stored.GroupPartition]
		switch {
		case !o.mirrored(stored.Group), exists && there >= c.To:
		case !o.cut && !moved[groupTopic{stored.Group, stored.Topic}] && (stored.InUse || !o.failedOver[stored.Topic]):
			c.Stays, c.Pinned = true, exists
		case exists:
			c.To = there
		default:
			c.To = model.NoOffset
		}
		if c.To != c.From || c.Stays {
			changes = append(changes, c)
		}
	}
	slices.SortFunc(changes, compareChanges)
	return changes
}

// skipped names the groups that have begun anew after a failover, while the old side had records waiting for them.
//
// Example: a queue finishes 2 of 10 jobs at the old side, and the mirror never sees it. After the failover it begins at the log's end, and
// the reversal gives the old side that position.
func (o offsetRules) skipped(old []mirrorjob.GroupOffset) (all loss.Account) {
	began := map[mirrorjob.GroupPartition]model.Offset{}
	for _, p := range o.promoted {
		if points := o.points[p.Topic]; p.Began && o.failedOver[p.Topic] && o.mirrored(p.Group) && int(p.Partition) < len(points) {
			began[p.GroupPartition] = min(p.Offset, points[p.Partition])
		}
	}
	examples := map[string]string{}
	for _, stored := range old {
		if end := began[stored.GroupPartition]; stored.Offset < end {
			example := fmt.Sprintf("%s-%d from offset %d to %d", stored.Topic, stored.Partition, stored.Offset, end)
			examples[stored.Group] = max(examples[stored.Group], example)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(examples)) {
		all.Expect(loss.KindGroup, id, "the failover did not have its offsets, so it has skipped records here unless it began at the earliest, as in %s; "+
			"chronik group seek here sets it back", examples[id]).Uncounted().Side = loss.Applications
	}
	return all
}

func compareChanges(a, b mirrorjob.OffsetChange) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// offsetsLost returns the account of the old side's groups. A group that is in use there is an exception if its offsets have to
// change, or if it may have read records that are cut.
func (c *comparison) offsetsLost(old []mirrorjob.GroupOffset) loss.Account {
	groups := loss.NewSide(loss.OldSide, loss.Intent{loss.Commits: ""})
	truncated, busy := map[model.TopicPartition]bool{}, map[string]bool{}
	for _, s := range c.logs {
		truncated[s.TopicPartition] = s.oldEnd > max(s.common, s.oldStart)
	}
	for _, o := range old {
		name := model.TopicPartition{Topic: o.Topic, Partition: o.Partition}
		groups.AddOffset(o.Group, name, o.Offset, c.after(o))
		if o.InUse && (c.after(o) != o.Offset || truncated[name]) {
			busy[o.Group] = true
		}
	}
	account := loss.Of(time.Now(), groups)
	for _, id := range slices.Sorted(maps.Keys(busy)) {
		account.Add(loss.KindGroup, id, "it has members or an open transaction on the old side, so its offsets cannot be reset, "+
			"and it may skip records; stop it there, and wait until its sessions and its transaction have timed out")
	}
	return account
}

// after returns an offset of the old side as the reversal leaves it.
func (c *comparison) after(o mirrorjob.GroupOffset) model.Offset {
	if i, changes := slices.BinarySearchFunc(c.offsets, mirrorjob.OffsetChange{GroupPartition: o.GroupPartition}, compareChanges); changes {
		return c.offsets[i].To
	}
	return o.Offset
}

// planOffsets sets c.offsets and c.cut, and adds the groups to c.account. A client misses the groups that it may not list, so
// the old side's controller is asked too, once its mirror holds the topics.
func (r *Reversal) planOffsets(ctx context.Context, c *comparison, held bool) error {
	listed, failed, err := holdings.Offsets(ctx, r.old.Cluster)
	stored := mirrorjob.ReverseResult{Offsets: listed}
	inTopics := mirrorjob.Reverse{Step: mirrorjob.StepOffsets, Topics: r.Plan.Follow.adoptions}
	if err == nil && held {
		stored, err = r.old.ask(ctx, inTopics)
	}
	if err != nil {
		return fmt.Errorf("the old side: %w", err)
	}
	promoted, err := r.promoted.ask(ctx, inTopics)
	if err != nil {
		return err
	}
	since, later, err := r.losses(ctx, c)
	if err != nil {
		return err
	}
	c.cut = c.cut || later || !since.IsZero()
	rules := offsetRules{
		promoted: promoted.Offsets, points: c.points, cut: c.cut, failedOver: setOf(r.promoted.facts.FailedOver),
		mirrored: selection(r.promoted.status.Spec.Groups, r.promoted.status.Spec.ExcludedGroups),
	}
	c.offsets = rules.changes(stored.Offsets)
	c.account = slices.Concat(c.account, c.offsetsLost(stored.Offsets), rules.skipped(stored.Offsets))
	if since.IsZero() {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(failed)) {
		c.account.Add("offset", id, "the group may have produced records that are cut, and the old side does not give its offsets: %v", failed[id])
	}
	reached, _, err := holdings.Offsets(ctx, r.promoted.Cluster) // second, so that a copied offset is not ahead
	r.addDoubtfulOffsets(c, listed, reached, since, rules.mirrored)
	return err
}

// losses returns when the first of the topics moved in which the old side loses records now, by a truncation or because its copy
// was deleted, or the zero time. later is set if it has records beyond the promotion in another topic, which a later reversal cuts.
func (r *Reversal) losses(ctx context.Context, c *comparison) (since time.Time, later bool, _ error) {
	plan := r.Plan.Follow
	losing, joined, kept := setOf(plan.New), setOf(r.promoted.facts.Joined), setOf(slices.Concat(plan.topics(), plan.home, r.promoted.facts.Reversed))
	maps.DeleteFunc(losing, func(name string, _ bool) bool { return joined[name] })
	for _, t := range c.truncations {
		losing[t.Topic] = true
	}
	var others []string
	for _, t := range r.promoted.status.Topics {
		if losing[t.Name] && (since.IsZero() || t.Since.Before(since)) {
			since = t.Since
		}
		if inPhase(&t, model.MirrorPromoted) && !kept[t.Name] && r.old.metadata.Topics.Has(t.Name) {
			others = append(others, t.Name)
		}
	}
	old, err := holdings.Topics(ctx, r.old.Cluster, others...)
	for name, t := range old {
		for _, p := range r.promoted.topic(name).Partitions {
			if int(p.Partition) < len(t.Partitions) {
				end, _ := t.Partitions[p.Partition].End.Value()
				later = later || end > int64(p.End)
			}
		}
	}
	return since, later, err
}

// addDoubtfulOffsets adds an exception for each group that keeps an offset at the old side, although the records that it has
// produced may be cut. since is the result of losses.
//
// An offset is sound only if the promoted cluster has reached it, in a topic that moved no later than the topics that lose
// records. Otherwise the group may have consumed at the old side while its output was no longer copied. So it skips what lies
// between the sound offset and the one that it keeps.
//
// Example: a group copies from "in" to "out", and a failover loses ten of its records and its commit. Reversing "out" alone
// cuts the records, and leaves the offset in "in", so the group would never produce them again.
func (r *Reversal) addDoubtfulOffsets(c *comparison, old, reached []mirrorjob.GroupOffset, since time.Time, mirrored func(string) bool) {
	taken, joined := setOf(slices.Concat(r.Plan.Follow.topics(), r.promoted.facts.Reversed)), setOf(r.promoted.facts.Joined)
	movedInTime := func(topic string) bool {
		if t := r.promoted.topic(topic); t != nil {
			return !isCopied(t) && (joined[topic] || !t.Since.After(since))
		}
		return isCopied(r.old.topic(topic))
	}
	// A topic's offsets would be reset if it were reversed too.
	incurable := func(topic string) bool {
		return !inPhase(r.promoted.topic(topic), model.MirrorPromoted) || taken[topic] || !movedInTime(topic)
	}
	sound := map[mirrorjob.GroupPartition]model.Offset{} // 0 by default: a group that has consumed nothing has no output
	for _, o := range reached {
		if movedInTime(o.Topic) {
			sound[o.GroupPartition] = o.Offset
		}
	}
	topics := map[string][]string{}
	for _, o := range old {
		kept := loss.NewSide(loss.OldSide, loss.Intent{loss.Commits: ""})
		kept.AddOffset(o.Group, model.TopicPartition{Topic: o.Topic, Partition: o.Partition}, sound[o.GroupPartition], c.after(o))
		_, deleted := r.promoted.facts.FormerIDs[o.Topic]
		if r.old.metadata.Topics.Has(o.Topic) && !deleted && len(loss.Of(since, kept).Exceptions()) > 0 {
			topics[o.Group] = append(topics[o.Group], o.Topic)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(topics)) {
		names := slices.Compact(slices.Sorted(slices.Values(topics[id])))
		remedy := "if it has, reset it there with chronik group seek, or produce the saved records again"
		if mirrored(id) && !slices.ContainsFunc(names, incurable) {
			remedy = "reverse those topics in the same command, which resets the offsets"
		}
		c.account.Add("offset", id, "the group keeps its offsets in %.1000s on the old side, and may have produced records that are cut; %s",
			strings.Join(names, ","), remedy)
	}
}
