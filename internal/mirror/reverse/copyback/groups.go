package copyback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// groupsAtOnce is how many groups are read or written at the same time.
	groupsAtOnce = 16
	// noOffset is the offset of a group that has not committed.
	noOffset = -1
)

// Group is the plan for one group's offsets, or the outcome.
type Group struct {
	Group   string `json:"group"`
	Offsets int    `json:"offsets"` // how many are committed at Kafka
	// Problem, if not empty, says why the group might not resume at Kafka from its position in chronik.
	Problem string `json:"problem,omitempty"`
}

// summarize returns the groups that have something to commit or a problem, and an exception for each of the latter.
func summarize(plans []*groupPlan) (groups []Group, exceptions loss.Account) {
	for _, g := range plans {
		problem := strings.Join(g.problems, "; ")
		if len(g.commits) > 0 || problem != "" {
			groups = append(groups, Group{Group: g.id, Offsets: len(g.commits), Problem: problem})
		}
		if problem != "" {
			exceptions.Add(g.kind(), g.id, "%s", problem).Offsets = g.shifted()
		}
	}
	return groups, exceptions
}

func (g *groupPlan) kind() string {
	if g.share {
		return loss.KindQueue
	}
	return loss.KindGroup
}

// shifted returns how many offsets a group skips or repeats because it keeps its offsets at Kafka, or nil if it keeps none.
func (g *groupPlan) shifted() *loss.Number {
	side := g.offsets
	side.Before.Offsets = maps.Clone(side.Before.Offsets)
	for _, o := range g.commits {
		delete(side.Before.Offsets, loss.GroupPartition{Group: g.id, TopicPartition: o.partition.name()})
	}
	shifts, sum := loss.Of(time.Now(), side), loss.Exactly(0)
	for _, e := range shifts {
		sum = sum.Plus(*e.Offsets)
	}
	switch {
	case len(shifts) == 0:
		return nil
	case g.predicted:
		return new(loss.Number)
	}
	return &sum
}

// CommitGroups translates the offsets that clients have committed in chronik, and commits them at Kafka. Call it after
// Finish. Each offset is in the journal, with the one that it replaces, before it is committed.
func (c *Copier) CommitGroups(ctx context.Context) ([]Group, error) {
	plans, err := c.planGroups(ctx, true)
	if err != nil {
		return nil, err
	}
	_, exceptions := summarize(plans)
	if err := c.Accept.Require(exceptions); err != nil {
		return nil, err
	}
	var entries []entry
	for _, g := range plans {
		for _, o := range g.commits {
			o.partition.commits[g.id] = &o.journaledCommit
			entries = append(entries, entry{Topic: o.partition.topic, Partition: o.partition.index, Commit: &o.journaledCommit})
		}
	}
	if err := c.announce(ctx, entries); err != nil {
		return nil, err
	}
	err = forEachGroup(ctx, plans, func(ctx context.Context, g *groupPlan) error {
		offsets := kadm.Offsets{}
		for _, o := range g.commits {
			// Kafka knows none of chronik's leader epochs.
			offsets.Add(kadm.Offset{Topic: o.partition.topic, Partition: o.partition.index, At: o.Kafka, LeaderEpoch: -1, Metadata: o.metadata})
		}
		return c.commit(ctx, g, offsets)
	})
	if err != nil {
		return nil, fmt.Errorf("commit the groups' offsets at Kafka: %w", err)
	}
	groups, exceptions := summarize(plans)
	return groups, c.Accept.Require(exceptions)
}

// forEachGroup calls do for several groups at once, with retries. A cluster's refusal becomes a problem of the group,
// which then commits nothing.
func forEachGroup(ctx context.Context, plans []*groupPlan, do func(context.Context, *groupPlan) error) error {
	running, ctx := errgroup.WithContext(ctx)
	running.SetLimit(groupsAtOnce)
	for _, g := range plans {
		running.Go(func() error {
			err := withRetries(ctx, func() error { return do(ctx, g) })
			if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable {
				g.commits = nil
				g.problems = append(g.problems, err.Error())
				return nil
			}
			return err
		})
	}
	return running.Wait()
}

// fetchOffsets returns those of a group's committed offsets that are wanted. An unknown group has none.
func fetchOffsets(ctx context.Context, c *client.Cluster, g *groupPlan, wanted func(partitionKey) bool) (offsets kadm.OffsetResponses, err error) {
	if g.share {
		var starts kadm.Offsets
		starts, err = client.ShareStarts(ctx, c, g.id)
		offsets = kadm.OffsetResponses{}
		starts.Each(func(o kadm.Offset) { offsets.Add(kadm.OffsetResponse{Offset: o}) })
	} else {
		offsets, err = c.FetchOffsets(ctx, g.id)
	}
	if errors.Is(err, kerr.UnsupportedVersion) && g.share {
		return nil, fmt.Errorf("the start offsets of share groups need Kafka 4.1 or later: %w", err)
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil, nil
	}
	offsets.KeepFunc(func(o kadm.OffsetResponse) bool {
		return (o.At >= 0 || o.Err != nil) && wanted(partitionKey{o.Topic, o.Partition})
	})
	return offsets, cmp.Or(err, offsets.Error())
}

// groupPlan is what a copy does about one group.
type groupPlan struct {
	id    string
	share bool // its offsets are start offsets
	// local says where the group has committed in chronik, by topic.
	local map[string]mirrorjob.LocalCommits
	// atPromotion is mirrorjob.CopyBackResult.AtPromotion.
	atPromotion map[string]map[string]int64
	commits     []*commit
	problems    []string
	// offsets has the translated offsets, and Kafka's without the commits. predicted is set if the former may still change.
	offsets   loss.Side
	predicted bool
	wentOn    bool // Undo has found that it has committed at Kafka since
}

// commit is an offset to commit at Kafka.
type commit struct {
	journaledCommit
	partition *partition
	metadata  string
}

// positions has what is known of a group's offsets in a partition where it has committed in chronik.
type positions struct {
	// chronik is its offset there, and translated the same in Kafka's offsets.
	chronik, translated int64
	// kafka is its offset at Kafka, or noOffset.
	kafka int64
	// ranAtKafka says whether the group has committed in the topic at Kafka since the promotion. It is nil if that is not
	// known.
	ranAtKafka *bool
	// earlier is an earlier run's commit, or nil.
	earlier *journaledCommit
	// common is the partition's common point.
	common     int64
	handedOver bool
	share      bool
}

// decide says whether the translated offset is to be committed at Kafka, and whether the group has committed on both
// sides. A consumer group that has gone on at Kafka is never rewound. One that was only rewound in chronik is, and so is any
// share group, which may repeat jobs but skips none.
func (o positions) decide() (commits, bothSides bool) {
	var wentOn bool
	switch {
	case o.handedOver:
		return o.kafka < o.translated && (o.earlier == nil || o.earlier.Chronik != o.chronik), false
	case o.kafka == noOffset:
	case o.earlier != nil:
		wentOn = o.kafka != o.earlier.Kafka && o.kafka != o.earlier.Before
		if wentOn && o.earlier.Chronik == o.chronik && o.kafka > o.translated { // it has moved back before the run has ended
			return false, false
		}
	case o.ranAtKafka != nil:
		wentOn = *o.ranAtKafka
	default:
		wentOn = o.kafka > min(o.translated, o.common)
	}
	if wentOn {
		return o.kafka < o.translated || o.share && o.kafka != o.translated, true
	}
	return o.kafka != o.translated, false
}

// planGroups decides about every group that has committed in the plan's topics in chronik. final is set once the topics
// are closed and copied.
func (c *Copier) planGroups(ctx context.Context, final bool) ([]*groupPlan, error) {
	listed, err := retried(ctx, func() (kadm.ListedGroups, error) { return c.Chronik.ListGroups(ctx) })
	if err != nil {
		return nil, fmt.Errorf("list the groups: %w", err)
	}
	plans, err := c.movedGroups(ctx, listed)
	if err != nil || len(plans) == 0 {
		return nil, err
	}
	listedAtKafka, err := retried(ctx, func() (kadm.ListedGroups, error) { return c.kafka.ListGroups(ctx) })
	if err != nil {
		return nil, fmt.Errorf("list Kafka's groups: %w", err)
	}
	err = forEachGroup(ctx, plans, func(ctx context.Context, g *groupPlan) error {
		return c.planGroup(ctx, g, listed, listedAtKafka, final)
	})
	if err != nil {
		return nil, fmt.Errorf("read the groups' offsets: %w", err)
	}
	return plans, nil
}

// isNew reports whether the way back creates the partition's topic at Kafka. All its offsets in chronik are then copied,
// since none came from the mirror.
func (p *partition) isNew() bool {
	return p.begin.KafkaPartitions != nil && *p.begin.KafkaPartitions == 0
}

// movedGroups returns an empty plan for each group that may have committed in the plan's topics, sorted.
func (c *Copier) movedGroups(ctx context.Context, listed kadm.ListedGroups) (plans []*groupPlan, _ error) {
	found, err := c.Step(ctx, mirrorjob.CopyBackGroups, c.Changes())
	if err != nil {
		return nil, fmt.Errorf("find the groups that have committed here: %w", err)
	}
	local := map[string]map[string]mirrorjob.LocalCommits{}
	anyNew := slices.ContainsFunc(c.all, (*partition).isNew)
	for id, g := range listed {
		if anyNew || g.ProtocolType == "share" { // a start offset that an operator has set does not count as committed
			local[id] = nil
		}
	}
	for _, l := range found.Commits {
		if local[l.Group] == nil {
			local[l.Group] = map[string]mirrorjob.LocalCommits{}
		}
		local[l.Group][l.Topic] = l
	}
	for _, id := range slices.Sorted(maps.Keys(local)) {
		g := &groupPlan{id: id, share: listed[id].ProtocolType == "share", local: local[id], atPromotion: found.AtPromotion}
		if c.Groups(id) {
			plans = append(plans, g)
		} else if g.local != nil {
			c.unselected.Add(g.kind(), id, "")
		}
	}
	return plans, nil
}

// planGroup sets a group's commits and problems.
func (c *Copier) planGroup(ctx context.Context, g *groupPlan, listed, listedAtKafka kadm.ListedGroups, final bool) error {
	g.commits, g.problems, g.offsets = nil, nil, loss.NewSide(loss.Applications, nil)
	stable := ctx
	if final {
		stable = kadm.RequireStable(ctx)
	}
	atChronik, err := fetchOffsets(stable, c.Chronik, g, func(key partitionKey) bool {
		_, moved := g.local[key.topic]
		p := c.partitions[key]
		return p != nil && (moved || p.isNew() || g.share)
	})
	if err != nil || len(atChronik) == 0 {
		return err
	}
	for _, p := range c.all { // where a share group has no start offset, it begins at 0 here, and perhaps at the end at Kafka
		if _, exists := atChronik.Lookup(p.topic, p.index); g.share && !exists && len(atChronik[p.topic]) > 0 {
			atChronik.Add(kadm.OffsetResponse{Topic: p.topic, Partition: p.index})
		}
	}
	atKafka, err := fetchOffsets(ctx, c.kafka, g, c.copies)
	if err != nil {
		return err
	}
	unread := c.compareOffsets(g, atChronik, atKafka, final)
	consumed, err := subscriptionOf(ctx, c.Chronik, listed, g.id)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(unread, func(p *partition) bool { return consumed.Has(p.topic) }); i >= 0 {
		g.problems = append(g.problems, fmt.Sprintf("it has members here, and what they still read of %s, "+
			"it reads again at Kafka; stop them first", unread[i]))
	}
	if consumed, err = subscriptionOf(ctx, c.kafka, listedAtKafka, g.id); err != nil {
		return err
	}
	inUse := func(o *commit) bool { return consumed.Has(o.partition.topic) }
	if i := slices.IndexFunc(g.commits, inUse); i >= 0 {
		g.problems = append(g.problems, fmt.Sprintf("it has members at Kafka that consume %s, and keeps its offsets there; "+
			"stop them first", g.commits[i].partition.topic))
		g.commits = slices.DeleteFunc(g.commits, inUse)
	}
	return nil
}

// compareOffsets adds a commit to g for each offset that Kafka is to get, and a problem if the group has committed on
// both sides. It returns the partitions in which the group has not read all records.
func (c *Copier) compareOffsets(g *groupPlan, atChronik, atKafka kadm.OffsetResponses, final bool) (unread []*partition) {
	ran, reset := map[string]*bool{}, map[string]bool{}
	for topic, offsets := range atChronik {
		ran[topic] = c.ranAtKafka(g, topic, atKafka)
		rest, noted := g.atPromotion[topic][g.id]
		for _, o := range offsets {
			rest -= o.At
		}
		// Setting a start offset is no commit. It shows in the sum, and in any difference if the group has not run at Kafka.
		reset[topic] = g.share && (!noted || rest != 0 || ran[topic] != nil && !*ran[topic])
	}
	for _, ours := range atChronik.Sorted() {
		p := c.partitions[partitionKey{ours.Topic, ours.Partition}]
		o := positions{
			chronik: ours.At, kafka: noOffset, earlier: p.commits[g.id], common: p.offsets.common, handedOver: p.handedOver,
			translated: p.translate(ours.At, final), ranAtKafka: ran[p.topic], share: g.share,
		}
		theirs, exists := atKafka.Lookup(ours.Topic, ours.Partition)
		if exists {
			o.kafka = theirs.At
		}
		// Where the group has only the mirror's copy, Kafka needs it only if its own has expired. A transaction that was
		// pending may have committed in any partition by now.
		local := g.local[p.topic]
		committedHere := p.isNew() || reset[p.topic] || slices.Contains(local.Partitions, model.Partition(p.index)) || local.Pending
		if exists && !committedHere {
			continue
		}
		g.offsets.AddOffset(g.id, p.name(), model.Offset(o.translated), model.Offset(o.kafka))
		g.predicted = g.predicted || !final && p.of.Translated != ""
		commits, bothSides := o.decide()
		if commits {
			next := &commit{partition: p, metadata: ours.Metadata,
				Group: g.id, Share: g.share, Chronik: o.chronik, Kafka: o.translated, Before: o.kafka, BeforeMetadata: theirs.Metadata}
			if o.earlier != nil && o.earlier.Kafka == o.kafka {
				next.Before, next.BeforeMetadata = o.earlier.Before, o.earlier.BeforeMetadata
			}
			g.commits = append(g.commits, next)
		}
		if bothSides && len(g.problems) == 0 {
			g.problems = append(g.problems, fmt.Sprintf("it has committed on both sides, as in %s (%d here, %d at Kafka), "+
				"and so has read records twice; it goes on from %s", p, o.chronik, o.kafka,
				map[bool]string{false: "the higher offset", true: "its start here"}[g.share]))
		}
		if !p.handedOver && ours.At < p.backlog.recordsEnd {
			unread = append(unread, p)
		}
	}
	return unread
}

// ranAtKafka returns positions.ranAtKafka. The commits of earlier runs do not count.
func (c *Copier) ranAtKafka(g *groupPlan, topic string, atKafka kadm.OffsetResponses) *bool {
	sums := g.atPromotion[topic]
	if _, noted := sums[g.id]; sums == nil || sums[g.id] < 0 || g.share && !noted {
		return nil
	}
	var sum int64
	for index, o := range atKafka[topic] {
		if earlier := c.partitions[partitionKey{topic, index}].commits[g.id]; earlier != nil && earlier.Kafka == o.At {
			o.At = max(earlier.Before, 0)
		}
		sum += o.At
	}
	return new(sum != sums[g.id])
}

// translate converts a group's offset in chronik to one in Kafka. Before the copy is final, the result for an offset
// beyond the copied records is a prediction, which is right in whether it lies beyond all that Kafka has.
func (p *partition) translate(offset int64, final bool) int64 {
	switch next := p.offsets.next().Chronik; {
	case final || p.handedOver:
		return p.offsets.translate(offset, p.finalEnds.Kafka)
	case offset > next:
		return p.kafkaEnd + offset - next
	}
	return p.offsets.translate(offset, p.kafkaEnd)
}
