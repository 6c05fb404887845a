package failover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
)

// runTimeout limits a failover, which may have to wait for leaders and coordinators of this cluster.
const runTimeout = 5 * time.Minute

// Job runs failovers. The zero value is ready.
type Job struct {
	// Schemas, if set, is the follower of the schema registry, which is prepared for the failover first.
	Schemas *schemas.Follower
	// BeforePromotion, if set, is called when the held topics and their groups' offsets have their final state. A run that
	// continues an interrupted one calls it again.
	BeforePromotion func(context.Context) error
}

// job is one run of the command.
type job struct {
	Job
	*site.Mirror
	request  mirrorjob.Failover
	progress func(mirrorjob.Progress)
	journal  *journal
	// source has the source's topics, and is nil unless it has answered. unfollowed has its changes that no comparison of topics gives.
	source     map[string]site.Topic
	unfollowed loss.Account
	// settings has the source's settings of the topics, as far as it has told them.
	settings map[string]site.Settings
	// first has the copies' states at the first plan. Once they are held, their leaders no longer know the source's ends.
	first map[fetch.ID]fetch.State
}

// Run fails over the requested topics, or continues their interrupted failover. The source need not be reachable. A dry
// run only returns the plan, and reports whether the source still responds. The caller runs no other job on the mirror
// meanwhile.
func (o Job) Run(
	ctx context.Context, m *site.Mirror, f mirrorjob.Failover, progress func(mirrorjob.Progress),
) (_ *mirrorjob.FailoverResult, err error) {
	if o.Schemas != nil && !f.DryRun {
		if err := o.Schemas.BeforeFailover(ctx, m); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	j := &job{Job: o, Mirror: m, request: f, progress: progress}
	if j.journal, err = journalOf(m.Image(), m.Meta()); err != nil {
		return nil, err
	}
	if err := j.checkNames(); err != nil {
		return nil, err
	}
	if len(j.selected(model.MirrorFollowing, model.MirrorHeld)) == 0 {
		if err := f.Accept.Require(j.closedTopics()); err != nil {
			return nil, err
		}
		return j.earlierResult()
	}
	// Plan before holding the topics, so that a failover that cannot succeed does not stop the copying.
	progress(mirrorjob.Progress{Step: "checking the logs"})
	j.askSource(ctx)
	if j.source != nil && !f.KeepAll { // a mirror that has just caught up is about to take its first checkpoint
		waiting, cancel := context.WithTimeout(ctx, detailTimeout)
		_, _ = j.AwaitImage(waiting, func(*meta.Image) bool { return j.Meta().Checkpoint != nil }) // the plan says if there is none
		cancel()
	}
	p, err := j.plan(ctx)
	if err != nil {
		return nil, err
	}
	if f.DryRun {
		r := j.result(p)
		r.SourceAnswers = j.source != nil
		return r, nil
	}
	if err := f.Accept.Require(p.account); err != nil {
		return nil, err
	}
	if p, err = j.begin(ctx); err != nil {
		return nil, err
	}
	if err := j.finish(ctx, p); err != nil {
		return nil, unfinished(err)
	}
	r := j.result(p)
	m.Logger.Info("A mirror has failed over", "topics", r.Topics, "checkpoint", r.Checkpoint, "keep_all", f.KeepAll,
		"exceptions", len(r.Exceptions), "following", r.Following)
	return r, nil
}

func unfinished(cause error) error {
	return fmt.Errorf("the failover is unfinished; repeat the command to continue it: %w", cause)
}

// checkNames fails if a requested topic is not the mirror's, or if another kind of command holds it.
func (j *job) checkNames() error {
	named, err := j.Named(j.request.Topics)
	for _, t := range named {
		if phase := t.Mirror.Phase; phase == model.MirrorClosed || phase == model.MirrorHeld && j.journal.Topics[t.Name] == nil {
			return wire.Errorf(kerr.InvalidRequest, "topic %s is %s by a promotion or a reversal: run that command again", t.Name, phase)
		}
	}
	return err
}

// selected returns the requested topics that are in one of the phases, sorted by name.
func (j *job) selected(phases ...model.MirrorPhase) []*meta.Topic {
	return j.Selected(j.request.Topics, phases...)
}

// earlierResult answers a command that finds no topic left to fail over.
func (j *job) earlierResult() (*mirrorjob.FailoverResult, error) {
	r := j.journal.Result
	lacks := func(name string) bool {
		return r == nil || !slices.ContainsFunc(r.Partitions, func(p mirrorjob.FailoverPartition) bool { return p.Topic == name })
	}
	if slices.ContainsFunc(j.request.Topics, lacks) { // only the last result is kept
		promoted := j.selected(model.MirrorPromoted)
		r = &mirrorjob.FailoverResult{Topics: len(promoted)}
		for l := range site.Logs(promoted...) {
			r.Partitions = append(r.Partitions, mirrorjob.FailoverPartition{Topic: l.Topic.Name, Partition: l.Partition, End: l.End})
		}
	}
	if r == nil {
		return nil, wire.Errorf(kerr.InvalidRequest, "mirror %q has no read-only topic, so there is nothing to fail over", j.Name)
	}
	// The operator may never have seen the earlier run's account, of which only the exceptions are stored.
	var earlier loss.Account
	earlier.Expect("failover", j.Name, "an earlier run has given up the records and commits after its checkpoint, or after the last contact").Uncounted()
	r.Finished, r.Account, r.Following = true, loss.Join(earlier, r.Exceptions), len(j.Topics(model.MirrorFollowing))
	return r, nil
}

func (j *job) step(ctx context.Context, name string) {
	j.Logger.InfoContext(ctx, "A mirror is failing over", "step", name)
	j.progress(mirrorjob.Progress{Step: name})
}

// begin holds the topics, plans again, and stores that plan: only now have the logs and the checkpoint stopped changing.
// If the new plan fails or lacks consent, the topics that nothing has changed yet follow again.
func (j *job) begin(ctx context.Context) (p *plan, err error) {
	for topics := j.selected(model.MirrorFollowing); len(topics) > 0; topics = j.selected(model.MirrorFollowing) {
		for _, t := range topics {
			j.journal.Topics[t.Name] = &entry{}
		}
		j.step(ctx, "holding the topics")
		if err := j.journal.store(ctx, j.Mirror, topics...); err != nil {
			return nil, unfinished(err)
		}
	}
	j.step(ctx, "checking the held logs")
	if p, err = j.plan(ctx); err == nil {
		err = j.request.Accept.Require(p.account)
	}
	if err != nil {
		untouched := slices.DeleteFunc(j.selected(model.MirrorHeld), func(t *meta.Topic) bool {
			e := j.journal.Topics[t.Name]
			return e == nil || e.Held != 0
		})
		if failure := j.Change(ctx, meta.EventAbortFailover, untouched); failure != nil {
			return nil, unfinished(errors.Join(err, failure))
		}
		return nil, err
	}
	for _, t := range p.topics {
		t.Held = t.Mirror.Since
		j.journal.Topics[t.Name] = t.entry
	}
	if err := j.journal.store(ctx, j.Mirror, p.selected...); err != nil { // an interrupted promotion or reversal may hold some
		return nil, unfinished(err)
	}
	return p, nil
}

// finish runs the steps of the package comment that follow the plan.
func (j *job) finish(ctx context.Context, p *plan) error {
	commit := p.commits()
	j.step(ctx, "truncating the logs")
	if err := j.truncate(ctx, slices.DeleteFunc(slices.Clone(p.topics), func(t *topicPlan) bool { return t.Truncated }), commit); err != nil {
		return err
	}
	j.step(ctx, "ending transactions")
	starts, ends := j.facts(p).Bounds()
	if err := j.Leaders.EndTransactions(ctx, commit); err != nil {
		return err
	}
	if err := j.RaiseStarts(ctx, p.selected, starts, ends); err != nil {
		return err
	}
	j.step(ctx, "committing the groups' offsets")
	if err := j.rewindGroups(ctx, p); err != nil {
		return err
	}
	j.journal.Result = j.result(p)
	j.journal.Result.Account = nil // it has an entry for each partition, and a repeated command loses nothing more
	// A group may have got members here since the plan.
	err := j.request.Accept.Require(p.account)
	if err == nil {
		err = j.journal.store(ctx, j.Mirror)
	}
	if err == nil && j.BeforePromotion != nil {
		err = j.BeforePromotion(ctx)
	}
	if err != nil {
		return err
	}
	j.step(ctx, "promoting the topics")
	if err := j.MakeWritable(ctx, meta.EventFailOver, p.selected, ends); err != nil {
		return err
	}
	// Wait until the leaders accept writes: a leader responds to Report only after it has applied the promotion.
	j.Leaders.Report(ctx, j.Name)
	if needsCheckpoint(j.Mirror) {
		return nil
	}
	return dropCheckpoint(ctx, j.Mirror)
}

// truncate truncates the topics to their planned ends, and records that in the journal. It includes partitions that
// lose no records: their new leader epoch lets a consumer that has read further at the source detect the truncation.
func (j *job) truncate(ctx context.Context, topics []*topicPlan, commit map[fetch.ID][]model.ProducerID) error {
	truncateTo, kept := map[fetch.ID]model.Offset{}, map[fetch.ID]fetch.Goal{}
	for _, l := range logsOf(topics...) {
		truncateTo[l.log.ID], kept[l.log.ID] = l.End, fetch.Goal{End: l.End, SourceEpoch: model.NoLeaderEpoch}
	}
	// Records that are kept beyond the checkpoint may not be committed yet. Wait for them, so that a leader change
	// cannot leave a log shorter than planned.
	if err := j.Leaders.Await(ctx, kept); err != nil {
		return err
	}
	if err := j.Leaders.Truncate(ctx, truncateTo, commit); err != nil {
		return err
	}
	states, err := j.awaitLeaders(ctx, topics)
	if err != nil {
		return err
	}
	for _, l := range logsOf(topics...) {
		l.End = min(l.End, states[l.log.ID].End) // a log that is truncated within a gap ends before the gap
		if topic := j.Image().Topics.ByID(l.of.ID); topic != nil && l.Truncated > 0 {
			l.Saved, _, _ = strings.Cut(topic.MirroredOf(l.Partition).Losses(), "; earlier, ")
		}
		l.of.Truncated = true
	}
	return j.journal.store(ctx, j.Mirror)
}

// journal is the persistent state of a mirror's failovers, from which an interrupted one continues.
type journal struct {
	// Topics has the topics whose failover has begun, by name. Each goes on by itself, so a command may continue some
	// topics of an interrupted one, or those of several.
	Topics map[string]*entry `json:"topics,omitempty"`
	// Result is that of the last failover that got as far as the promotion. A repeated command returns it.
	Result *mirrorjob.FailoverResult `json:"result"`

	// A journal without Topics describes one failover of all topics with these fields, which mean the same as an entry's.
	Held      model.Timestamp `json:"held,omitempty"`
	KeepAll   bool            `json:"keep_all,omitempty"`
	Truncated bool            `json:"cut,omitempty"`
}

// entry is the plan and the progress of one topic's failover.
type entry struct {
	// Held is when the topic entered the held phase. It distinguishes this failover from a later hold of the topic. It
	// is 0 in the entry that is stored before the hold, and nothing has been changed until it is set.
	Held    model.Timestamp `json:"held,omitempty"`
	KeepAll bool            `json:"keep_all,omitempty"`
	// Foreign is set if the topic was taken from a reversal, so that its log may have records that are not the source's.
	Foreign bool `json:"foreign,omitempty"`
	// Checkpoint is the time of the checkpoint that the plan restores; 0 with KeepAll.
	Checkpoint model.Timestamp `json:"checkpoint,omitempty"`
	// Truncated is true once all logs are truncated to the ends in Partitions. From then on the plan is final.
	Truncated  bool                          `json:"cut,omitempty"`
	Partitions []mirrorjob.FailoverPartition `json:"partitions,omitempty"`
}

// journalOf returns a mirror's journal, with only the entries of topics that a failover still holds.
func journalOf(image *meta.Image, mirror *meta.Mirror) (*journal, error) {
	j := &journal{Topics: map[string]*entry{}}
	if packed := note.FailoverJournal.Of(mirror); packed != nil {
		if err := json.NewDecoder(note.Unpack(packed)).Decode(j); err != nil {
			return nil, fmt.Errorf("read the note of an earlier failover: %w", err)
		}
	}
	if j.Held != 0 && j.Result != nil {
		j.splitByTopic(image)
	}
	maps.DeleteFunc(j.Topics, func(name string, e *entry) bool {
		t := image.Topics.ByName(name)
		switch {
		case !site.In(t, mirror.Name, model.MirrorHeld):
			return true
		case e.Held == 0:
			return !mirror.StateOf(t).In(meta.StateFailingOver, meta.StateDrillStarting)
		}
		return e.Held != t.Mirror.Since
	})
	return j, nil
}

// splitByTopic converts a journal of all topics into entries. Its Held is the time of the last topic's hold.
func (j *journal) splitByTopic(image *meta.Image) {
	for _, p := range j.Result.Partitions {
		t := image.Topics.ByName(p.Topic)
		if t == nil || t.Mirror == nil || t.Mirror.Since > j.Held {
			continue
		}
		if j.Topics[t.Name] == nil {
			j.Topics[t.Name] = &entry{Held: t.Mirror.Since, KeepAll: j.KeepAll, Truncated: j.Truncated}
		}
		e := j.Topics[t.Name]
		e.Partitions = append(e.Partitions, p)
		if !j.KeepAll {
			e.Checkpoint = model.TimestampOf(j.Result.Checkpoint)
		}
	}
	*j = journal{Topics: j.Topics, Result: j.Result}
}

// store writes the journal. The failover takes hold of the given topics in the same command.
func (j *journal) store(ctx context.Context, m *site.Mirror, topics ...*meta.Topic) error {
	packed, err := note.Pack(json.NewEncoder, j)
	if err != nil {
		return err
	}
	return m.Change(ctx, meta.EventBeginFailover, topics, note.FailoverJournal.Set(packed))
}

// Warnings returns the conditions of a mirror's status that concern failovers. busy says that a command is running on
// the mirror.
func Warnings(image *meta.Image, m *meta.Mirror, busy bool) (all []mirrorjob.Condition) {
	if problem := note.SchemaProblem.Of(m); problem != "" && schemas.ShouldFollow(image, m.Name) {
		all = append(all, mirrorjob.Condition{Kind: "schema", Text: fmt.Sprintf(
			"the checkpoint may have records without their schemas, so a failover needs --accept schema: %s; "+
				"remove the cause, or give the mirror --no-schemas", problem)})
	}
	if late := note.LatePartitions.Of(m); late != "" {
		all = append(all, mirrorjob.Condition{Kind: "partition", Text: "the checkpoint goes on without some partitions, " +
			"so a failover may need --accept partition: " + late})
	}
	if held := site.InState(image, m.Name, meta.StateFailingOver, meta.StateDrillStarting); len(held) > 0 && !busy {
		all = append(all, mirrorjob.Condition{Kind: "failover", Text: fmt.Sprintf(
			"a failover was interrupted, and %d topics such as %s are neither copied nor writable: repeat that command",
			len(held), held[0].Name)})
	}
	return all
}
