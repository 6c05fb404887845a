package reverse

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
)

// FollowPlan is the plan for an old side that becomes a mirror.
type FollowPlan struct {
	// Address has the bootstrap servers at which the old side reaches the promoted cluster.
	Address []string `json:"address"`
	// Kept topics exist on both sides, and are mirrored from their common points. New topics are copied in full.
	Kept        []string            `json:"kept_topics"`
	New         []string            `json:"new_topics"`
	Truncations []Truncation        `json:"cuts"`
	Restarts    []mirrorjob.Restart `json:"restarts,omitempty"`
	// OwnHistory has the kept topics in which the old side keeps another retention than this cluster's, or older records.
	OwnHistory []string `json:"own_history,omitempty"`
	// Offsets has the old side's offsets that are ahead of the promoted cluster's.
	Offsets []mirrorjob.OffsetChange `json:"offsets,omitempty"`
	// Last is set if no other topic remains in the promoted cluster's mirror, which is then deleted.
	Last bool `json:"deletes_mirror"`

	spec      model.MirrorSpec     // the spec of the old side's mirror
	adoptions []string             // the kept topics that do not follow yet
	home      []string             // the topics that were reversed earlier, and that the old side owns again
	retired   []mirrorjob.Adoption // the old side's topics that were deleted here
	shared    mirrorjob.SharedRights
	compared  int // counts the first entries of Plan.Account, those of a comparison
}

func adoptionOf(t kadm.TopicDetail) mirrorjob.Adoption {
	return mirrorjob.Adoption{Topic: t.Topic, ID: model.TopicID(t.ID), Partitions: int32(len(t.Partitions))}
}

func (p *FollowPlan) topics() []string { return slices.Concat(p.Kept, p.New) }

// planFollow plans a reversal in which the old side becomes a mirror, and sets Plan.Follow. One of the old side's
// mirrors may follow this cluster already, or have done so.
func (r *Reversal) planFollow(ctx context.Context, topics []kadm.TopicDetail) (err error) {
	plan := &FollowPlan{Kept: []string{}, New: []string{}}
	r.Plan.Follow = plan
	if err := r.old.checkReleases(ctx); errors.As(err, new(client.OldNodesError)) {
		return fmt.Errorf("the old side: %w; with --copy, it gets the records without becoming a mirror", err)
	} else if err != nil {
		return fmt.Errorf("the old side: %w", err)
	}
	if err := r.promoted.checkReleases(ctx); err != nil {
		return fmt.Errorf("this cluster: %w", err)
	}
	if r.old.status != nil {
		if r.old.status.SourceID != r.promoted.metadata.Cluster {
			return fmt.Errorf("the old side has a mirror %q of another cluster; delete it there", r.options.Mirror)
		}
		if r.old.facts, err = r.old.ask(ctx, mirrorjob.Reverse{Step: mirrorjob.StepDescribe}); err != nil {
			return fmt.Errorf("the old side: %w", err)
		}
	}
	if err := r.planTopics(topics); err != nil {
		return err
	}
	c, err := r.compare(ctx, false)
	if err != nil {
		return err
	}
	plan.Truncations, plan.Restarts, plan.Offsets, plan.OwnHistory = c.truncations, c.restarts, c.offsets, c.ownHistory()
	erasures, err := r.oldErasures(ctx, c.logs) // only now, since a held topic forgets them
	if err != nil {
		return err
	}
	r.Plan.Account, plan.compared = loss.Join(c.account, erasures, r.Plan.Account), len(c.account)
	r.planSettings(ctx, c.logs)
	plan.shared, err = r.planRights(ctx, plan.topics())
	return err
}

// progress says how far a mirror has got in giving a promoted topic to the other side.
type progress int

const (
	notBegun progress = iota
	begun
	complete
)

func reversalsOf(facts mirrorjob.ReverseResult) map[string]progress {
	states := map[string]progress{}
	for _, name := range facts.Reversing {
		states[name] = begun
	}
	for _, name := range facts.Reversed {
		states[name] = complete
	}
	return states
}

// planTopics decides about each selected topic, and then about the spec. How far each side's mirror has got in reversing a
// topic tells which side is the owner if both have promoted it, one after the other.
func (r *Reversal) planTopics(topics []kadm.TopicDetail) error {
	plan, named, joined := r.Plan.Follow, len(r.options.Topics) > 0, setOf(r.promoted.facts.Joined)
	here, there := reversalsOf(r.promoted.facts), reversalsOf(r.old.facts)
	for _, t := range topics {
		name, status := t.Topic, r.promoted.topic(t.Topic)
		oldTopic, exists := r.old.metadata.Topics[name]
		_, copiesAnother := r.old.otherMirrorOf(name)
		promotedThere := inPhase(r.old.topic(name), model.MirrorPromoted, model.MirrorClosed)
		switch wentHome := here[name] == complete || promotedThere && here[name] > there[name]; {
		case inPhase(r.old.topic(name), model.MirrorFollowing):
			plan.Kept = append(plan.Kept, name)
		case wentHome && named && exists:
			return fmt.Errorf("topic %s has been reversed, and the old side has promoted it since; "+
				"to have this cluster follow it, run chronik mirror reverse there", name)
		case wentHome && !named:
			r.keep(name, "it has been reversed, and the old side has promoted or deleted it since")
			plan.home = append(plan.home, name)
		case !exists:
			plan.New = append(plan.New, name)
			if status != nil && !joined[name] {
				r.Plan.Account.Expect("erasure", name, "the old side has deleted the topic, and gets it again; to be rid of it, delete it here too")
			}
		case promotedThere && here[name] == there[name]:
			return fmt.Errorf("the old side's mirror %q has promoted topic %s, so both sides accept writes; "+
				"delete the mirror on the side whose records are to be truncated, and reverse the other", r.options.Mirror, name)
		case copiesAnother:
			r.Plan.Account.Add(loss.KindTopic, name, "the old side copies it from a third cluster; promote it there, or fail it over")
		case model.TopicID(oldTopic.ID) == r.promoted.facts.FormerIDs[name]:
			plan.New = append(plan.New, name)
			plan.retired = append(plan.retired, adoptionOf(oldTopic))
			r.Plan.Account.Expect(loss.KindTopic, name, "it was deleted and recreated here, so the former topic is deleted there, "+
				"and kept for delete.topic.grace.ms: exclude the name from the mirror there, delete the new copy, and run %s. "+
				"If that time is 0, it stays and halts until you delete it there",
				printable.Command("chronik topic undelete %s --id %s", name, model.TopicID(oldTopic.ID))).Uncounted().Side = loss.OldSide
		case status == nil || model.TopicID(oldTopic.ID) != cmp.Or(r.promoted.facts.SourceIDs[name], model.TopicID(t.ID)):
			e := r.Plan.Account.Add(loss.KindTopic, name, "the old side has another topic of this name; delete it there to have this one copied")
			e.Expected = status != nil // this cluster's mirror keeps it, and reports it
		case len(oldTopic.Partitions) > len(t.Partitions):
			return fmt.Errorf("topic %s has %d partitions on the old side and %d here; add the rest here with chronik topic alter",
				name, len(oldTopic.Partitions), len(t.Partitions))
		default:
			plan.Kept, plan.adoptions = append(plan.Kept, name), append(plan.adoptions, name)
		}
	}
	return r.planSpec()
}

// planSpec decides whether this cluster's mirror ends, and what the old side's mirror copies.
func (r *Reversal) planSpec() error {
	plan := r.Plan.Follow
	h := handover{here: r.promoted.status.Spec, facts: r.promoted.facts, taken: plan.topics(), excluded: r.options.ExcludedTopics, last: true}
	if r.old.status != nil {
		h.there = &r.old.status.Spec
	}
	var reasons []string
	for _, t := range slices.Concat(r.Plan.Account, r.Plan.Staying) {
		if !slices.Contains(plan.New, t.Name) {
			h.staying, reasons = append(h.staying, t.Name), append(reasons, t.Name+": "+t.Reason)
		}
	}
	reversed := setOf(slices.Concat(h.taken, plan.home, r.promoted.facts.Reversed))
	for _, t := range r.promoted.status.Topics {
		h.last = h.last && reversed[t.Name]
		h.following = h.following || isCopied(&t)
	}
	if len(h.taken) == 0 && !h.last {
		const shown = 3
		return fmt.Errorf("no topic can be reversed: %s", strings.Join(reasons[:min(len(reasons), shown)], "; "))
	}
	plan.Last, plan.spec = h.last, h.spec()
	if int(plan.spec.ReplicationFactor) > len(r.old.metadata.Brokers) { // it has lost nodes since
		plan.spec.ReplicationFactor = 0
	}
	selected := selection(plan.spec.Topics, plan.spec.ExcludedTopics)
	if i := slices.IndexFunc(plan.New, func(name string) bool { return !selected(name) }); i >= 0 {
		return fmt.Errorf("topic %s matches the excluded topics %q, so the old side would not copy it; "+
			"change them with chronik mirror update", plan.New[i], plan.spec.ExcludedTopics)
	}
	for _, t := range r.old.metadata.Topics.Sorted() {
		here := r.promoted.metadata.Topics.Has(t.Topic) || slices.Contains(r.promoted.facts.Deleted, t.Topic)
		if !here && !isPrivate(t) && selected(t.Topic) && r.old.topic(t.Topic) == nil {
			r.keep(t.Topic, "only the old side has it, and no mirror copies it until the reversal after a fail back")
		}
	}
	if len(r.options.Address) > 0 {
		plan.spec.Source = r.options.Address
	} else if len(plan.spec.Source) == 0 {
		for _, b := range r.promoted.metadata.Brokers {
			plan.spec.Source = append(plan.spec.Source, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		}
	}
	plan.Address = plan.spec.Source
	return nil
}

// mirrorBack executes Plan.Follow: the package comment's first list, from step 2 on.
func (r *Reversal) mirrorBack(ctx context.Context) (*Result, error) {
	plan := r.Plan.Follow
	if err := r.connectOldSide(ctx); err != nil {
		return nil, fmt.Errorf("set up the old side's mirror: %w; "+
			"--address and --address-config set how the old side connects to this cluster", err)
	}
	if err := r.promoted.run(ctx, mirrorjob.Reverse{Step: mirrorjob.StepBegin, Topics: plan.topics()}); err != nil {
		return nil, err
	}
	c, err := r.hold(ctx)
	if err != nil {
		return nil, err
	}
	result := &Result{Truncations: c.truncations, Offsets: c.offsets}
	if result.Saved, err = r.save(ctx, c); err != nil {
		return nil, fmt.Errorf("nothing was truncated: %w", err)
	}
	result.Saved = append(result.Saved, c.savedEarlier...)
	slices.SortStableFunc(result.Saved, func(a, b mirrorjob.Save) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Path, b.Path))
	})
	result.Saved = slices.CompactFunc(result.Saved, func(a, b mirrorjob.Save) bool { return a.Path != "" && a.Path == b.Path && a.Node == b.Node })
	follow := mirrorjob.Reverse{
		Step: mirrorjob.StepFollow, Topics: plan.New, Points: c.points, Restarts: c.restarts, Offsets: c.offsets, Cuts: c.cut,
		SchemasOpposite: plan.spec.NoSchemas && !r.promoted.status.Spec.NoSchemas, Shared: plan.shared,
		Adoptions: plan.retired, Recopied: c.recopied, Settings: r.promoted.status.Spec.Settings,
		Replaced: &mirrorjob.Replaced{Spec: r.promoted.status.Spec, Primary: r.promoted.facts.Primary},
		Standby:  r.promoted.facts.Replaced != nil && !r.promoted.facts.Replaced.Primary,
	}
	if err := r.old.run(ctx, follow); err != nil {
		return nil, fmt.Errorf("truncate the old side's logs: %w", err)
	}
	// The fence stays until here, so that a reversal that is given up leaves the old side as it was.
	fenced := plan.topics()
	if plan.Last {
		fenced = r.promoted.status.FencedTopics()
	}
	if err := r.unfence(ctx, fenced); err != nil {
		return nil, err
	}
	// Empty lists are not nil, which JSON would make an omitted field.
	s := plan.spec
	update := mirrorjob.Update{
		Topics: new(append([]string{}, s.Topics...)), ExcludedTopics: new(append([]string{}, s.ExcludedTopics...)),
		NoACLs: &s.NoACLs, NoQuotas: &s.NoQuotas, NoSchemas: &s.NoSchemas, Paused: new(false),
	}
	if err := r.old.jobs.Update(ctx, r.options.Mirror, update, nil); err != nil {
		return nil, err
	}
	if err := r.checkCreated(ctx); err != nil {
		return nil, err
	}
	if err := r.promoted.run(ctx, mirrorjob.Reverse{Step: mirrorjob.StepFinish, Topics: plan.topics()}); err != nil || !plan.Last {
		return result, err
	}
	// A topic that has gone home after an interrupted run still counts as unfinished.
	return result, r.promoted.jobs.Delete(ctx, r.options.Mirror, mirrorjob.Delete{Accept: loss.Consent{"reversal"}})
}

// checkCreated fails unless the old side's mirror has created the new topics.
func (r *Reversal) checkCreated(ctx context.Context) error {
	if len(r.Plan.Follow.New) == 0 {
		return nil
	}
	opposite, err := r.old.jobs.Status(ctx, r.options.Mirror)
	if err != nil {
		return err
	}
	for _, name := range r.Plan.Follow.New {
		if topicStatus(opposite, name) != nil {
			continue
		}
		reason := "its login may not describe it"
		if i := slices.IndexFunc(opposite.LeftOut, func(l loss.Entry) bool { return l.Kind == "topic" && l.Name == name }); i >= 0 {
			reason = opposite.LeftOut[i].Reason
		}
		return fmt.Errorf("the old side follows, but has not created topic %s: %s; then run the command again", name, reason)
	}
	return nil
}

// connectOldSide gives the old side a paused mirror of this cluster. One that exists keeps its address and its login,
// unless the options have others.
func (r *Reversal) connectOldSide(ctx context.Context) error {
	spec := r.Plan.Follow.spec
	if r.old.status == nil {
		spec.Paused = true
		_, err := r.old.jobs.Create(ctx, r.options.Mirror, mirrorjob.Create{Spec: spec}, r.options.Login)
		return err
	}
	if len(r.options.Address) == 0 && len(r.options.Login) == 0 {
		return nil
	}
	return r.old.jobs.Update(ctx, r.options.Mirror, mirrorjob.Update{Source: spec.Source}, r.options.Login)
}

// hold puts the old side's existing topics under its mirror, which stops writes to them. It compares the sides again, since the
// old side may have changed since the plan was made.
func (r *Reversal) hold(ctx context.Context) (*comparison, error) {
	var adoptions []mirrorjob.Adoption
	for _, name := range r.Plan.Follow.adoptions {
		topic := r.promoted.metadata.Topics[name]
		a := adoptionOf(topic)
		_, a.OwnID = r.promoted.facts.SourceIDs[name]
		for _, p := range topic.Partitions {
			a.Epoch = max(a.Epoch, model.LeaderEpoch(p.LeaderEpoch))
		}
		adoptions = append(adoptions, a)
	}
	if err := r.old.run(ctx, mirrorjob.Reverse{Step: mirrorjob.StepHold, Adoptions: adoptions}); err != nil {
		return nil, fmt.Errorf("stop writes to the old side: %w", err)
	}
	c, err := r.compare(ctx, true)
	if err != nil {
		return nil, err
	}
	r.Plan.Account = loss.Join(c.account, r.Plan.Account[r.Plan.Follow.compared:])
	if err := r.options.Accept.Require(c.account); err != nil {
		return nil, fmt.Errorf("the old side takes no more writes, and nothing was truncated; %w", err)
	}
	return c, nil
}
