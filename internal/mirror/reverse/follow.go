package reverse

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// FollowPlan is the plan for an old side that becomes a mirror.
type FollowPlan struct {
	// Address is where the old side finds the promoted cluster.
	Address []string `json:"address"`
	// Kept topics go on from the common point. New ones are copied from their start.
	Kept []string `json:"kept_topics"`
	New  []string `json:"new_topics"`
	Cuts []Cut    `json:"cuts"`

	spec      model.MirrorSpec
	exists    bool                     // an earlier run has created the mirror
	adoptions []*mirrorjob.TopicStatus // the kept topics that do not follow yet
}

// Cut is a range [From, To) of offsets that only the old side has.
type Cut struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// File has the records, once they are saved.
	File string `json:"file,omitempty"`
}

func (r *Reversal) planFollow(ctx context.Context, mirrors []mirrorjob.MirrorStatus) error {
	plan := &FollowPlan{Address: r.o.Address, Kept: []string{}, New: []string{}, spec: r.status.Spec}
	if len(plan.Address) == 0 {
		for _, b := range r.ours.Brokers {
			plan.Address = append(plan.Address, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		}
	}
	// The old side's topics keep their own replication factor and settings.
	plan.spec.Source, plan.spec.Paused, plan.spec.ReplicationFactor, plan.spec.Settings = plan.Address, true, 0, nil
	plan.spec.SchemaRegistry, plan.spec.SchemaTopic = "", "" // this cluster's own registry is the source now
	plan.spec.ExcludedTopics = slices.Concat(plan.spec.ExcludedTopics, r.o.ExcludedTopics)
	r.Plan.Follow = plan
	earlier := &mirrorjob.MirrorStatus{}
	if i := slices.IndexFunc(mirrors, func(m mirrorjob.MirrorStatus) bool { return m.Name == r.o.Mirror }); i >= 0 {
		if earlier, plan.exists = &mirrors[i], true; earlier.SourceID != r.ours.Cluster {
			return fmt.Errorf("the old side has a mirror %q of another cluster; delete it there", r.o.Mirror)
		}
	}
	topics, err := r.topics()
	if err != nil {
		return err
	}
	for _, t := range topics {
		switch ours, held, theirs := mirrored(r.status, t.Topic), mirrored(earlier, t.Topic), r.theirs.Topics[t.Topic]; {
		case !r.theirs.Topics.Has(t.Topic):
			plan.New = append(plan.New, t.Topic)
		case held != nil && held.Phase == model.MirrorFollowing.String():
			plan.Kept = append(plan.Kept, t.Topic)
		case held != nil && held.Phase != model.MirrorHeld.String():
			return fmt.Errorf("the old side's mirror %q has promoted topic %s, so both sides take writes; "+
				"delete the mirror on the side whose records are to be cut, and reverse the other", r.o.Mirror, t.Topic)
		case ours == nil || theirs.ID != t.ID:
			r.leaveOut(t.Topic, "the old side has another topic of this name; delete that, and this one is copied")
		case len(theirs.Partitions) > len(t.Partitions):
			return fmt.Errorf("topic %s has %d partitions on the old side and %d here; add the rest here with chronik topic alter",
				t.Topic, len(theirs.Partitions), len(t.Partitions))
		default:
			plan.Kept, plan.adoptions = append(plan.Kept, t.Topic), append(plan.adoptions, ours)
		}
	}
	groups, _ := r.old.ListGroups(ctx) // for a warning only
	for _, g := range groups.Sorted() {
		if g.State != "Empty" && g.State != "Dead" {
			r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{
				Kind: "group", Name: g.Group, Reason: "it has members on the old side; unless they stop first, its offsets are not copied",
			})
		}
	}
	_, plan.Cuts, err = r.findCuts(ctx)
	return err
}

// findCuts returns the common points of the topics to adopt, and what the old side has beyond them.
func (r *Reversal) findCuts(ctx context.Context) (map[string][]model.Offset, []Cut, error) {
	searches, err := r.commonPoints(ctx, r.Plan.Follow.adoptions)
	points, cuts := map[string][]model.Offset{}, []Cut{}
	for _, t := range r.Plan.Follow.adoptions {
		for _, s := range searches[t.Name] {
			points[t.Name] = append(points[t.Name], model.Offset(s.common))
			if s.common < s.oldEnd {
				cuts = append(cuts, Cut{Topic: t.Name, Partition: s.partition, From: s.common, To: s.oldEnd})
			}
		}
	}
	return points, cuts, err
}

func (r *Reversal) follow(ctx context.Context) (*Result, error) {
	plan, old, result := r.Plan.Follow, r.jobs(r.old), &Result{}
	if !plan.exists {
		if _, err := old.Create(ctx, r.o.Mirror, mirrorjob.Create{Spec: plan.spec}, r.o.Login); err != nil {
			return nil, fmt.Errorf("create the old side's mirror: %w; --address and --address-config say how it reaches this cluster", err)
		}
	} else if err := old.Update(ctx, r.o.Mirror, mirrorjob.Update{ExcludedTopics: &plan.spec.ExcludedTopics}, nil); err != nil {
		return nil, err
	}
	if len(plan.adoptions) > 0 {
		var err error
		if result.Cuts, err = r.adopt(ctx); err != nil {
			return nil, err
		}
	}
	if err := r.step(ctx, r.promoted, mirrorjob.Reverse{Unfence: true}); err != nil {
		return nil, fmt.Errorf("lift the fence: %w", err)
	}
	if err := old.Resume(ctx, r.o.Mirror, mirrorjob.Resume{}); err != nil {
		return nil, err
	}
	return result, r.jobs(r.promoted).Delete(ctx, r.o.Mirror, mirrorjob.Delete{})
}

// adopt holds the old side's topics, saves what they have beyond the common point, and cuts that.
func (r *Reversal) adopt(ctx context.Context) ([]Cut, error) {
	var adoptions []mirrorjob.Adoption
	for _, t := range r.Plan.Follow.adoptions {
		topic := r.ours.Topics[t.Name]
		a := mirrorjob.Adoption{Topic: t.Name, ID: model.TopicID(topic.ID), Partitions: int32(len(topic.Partitions))}
		for _, p := range topic.Partitions {
			a.Epoch = max(a.Epoch, model.LeaderEpoch(p.LeaderEpoch))
		}
		adoptions = append(adoptions, a)
	}
	if err := r.step(ctx, r.old, mirrorjob.Reverse{Adopt: adoptions}); err != nil {
		return nil, fmt.Errorf("stop writes to the old side: %w", err)
	}
	points, cuts, err := r.findCuts(ctx) // again: it has taken writes since the plan
	if err != nil {
		return nil, err
	}
	for i := range cuts {
		if err := r.save(ctx, &cuts[i]); err != nil {
			return nil, fmt.Errorf("save %s-%d from offset %d on: %w; nothing is cut", cuts[i].Topic, cuts[i].Partition, cuts[i].From, err)
		}
		r.o.Progress("Partitions saved", int64(i+1), int64(len(cuts)))
	}
	if err := r.step(ctx, r.old, mirrorjob.Reverse{Follow: points}); err != nil {
		return nil, fmt.Errorf("cut the old side: %w", err)
	}
	return cuts, nil
}
