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
	// Address has the bootstrap servers at which the old side reaches the promoted cluster.
	Address []string `json:"address"`
	// Kept topics exist on both sides, and are mirrored from their common points. New topics are copied in full.
	Kept        []string     `json:"kept_topics"`
	New         []string     `json:"new_topics"`
	Truncations []Truncation `json:"cuts"`

	spec      model.MirrorSpec         // the spec of the old side's mirror
	exists    bool                     // an earlier run has created the mirror
	adoptions []*mirrorjob.TopicStatus // the kept topics that do not follow yet
}

// Truncation is a range [From, To) of offsets whose records only the old side has. The reversal saves and deletes them.
type Truncation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	From      int64  `json:"from"`
	To        int64  `json:"to"`
	// File is the path of the saved records. It is empty in a plan.
	File string `json:"file,omitempty"`
}

// planFollow plans a reversal in which the old side becomes a mirror, and sets Plan.Follow. mirrors are the old side's
// existing mirrors, one of which may come from an interrupted run.
func (r *Reversal) planFollow(ctx context.Context, mirrors []mirrorjob.MirrorStatus) error {
	plan := &FollowPlan{Address: r.options.Address, Kept: []string{}, New: []string{}, spec: r.status.Spec}
	if len(plan.Address) == 0 {
		for _, b := range r.promotedMetadata.Brokers {
			plan.Address = append(plan.Address, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		}
	}
	// The old side's topics keep their own replication factor and settings.
	plan.spec.Source = plan.Address
	plan.spec.Paused = true
	plan.spec.ReplicationFactor = 0
	plan.spec.Settings = nil
	// Schemas now come from the promoted cluster's built-in registry.
	plan.spec.SchemaRegistry = ""
	plan.spec.SchemaTopic = ""
	plan.spec.ExcludedTopics = slices.Concat(plan.spec.ExcludedTopics, r.options.ExcludedTopics)
	r.Plan.Follow = plan
	earlier := &mirrorjob.MirrorStatus{}
	if i := slices.IndexFunc(mirrors, func(m mirrorjob.MirrorStatus) bool { return m.Name == r.options.Mirror }); i >= 0 {
		earlier = &mirrors[i]
		plan.exists = true
		if earlier.SourceID != r.promotedMetadata.Cluster {
			return fmt.Errorf("the old side has a mirror %q of another cluster; delete it there", r.options.Mirror)
		}
	}
	topics, err := r.selectTopics()
	if err != nil {
		return err
	}
	for _, t := range topics {
		inPromotedMirror := topicStatus(r.status, t.Topic)
		inOldMirror := topicStatus(earlier, t.Topic)
		oldTopic := r.oldMetadata.Topics[t.Topic]
		switch {
		case !r.oldMetadata.Topics.Has(t.Topic):
			plan.New = append(plan.New, t.Topic)
		case inOldMirror != nil && inOldMirror.Phase == model.MirrorFollowing.String():
			plan.Kept = append(plan.Kept, t.Topic)
		case inOldMirror != nil && inOldMirror.Phase != model.MirrorHeld.String():
			return fmt.Errorf("the old side's mirror %q has promoted topic %s, so both sides accept writes; "+
				"delete the mirror on the side whose records are to be truncated, and reverse the other", r.options.Mirror, t.Topic)
		case inPromotedMirror == nil || oldTopic.ID != t.ID:
			r.leaveOut(t.Topic, "the old side has another topic of this name; delete it there to have this one copied")
		case len(oldTopic.Partitions) > len(t.Partitions):
			return fmt.Errorf("topic %s has %d partitions on the old side and %d here; add the rest here with chronik topic alter",
				t.Topic, len(oldTopic.Partitions), len(t.Partitions))
		default:
			plan.Kept = append(plan.Kept, t.Topic)
			plan.adoptions = append(plan.adoptions, inPromotedMirror)
		}
	}
	groups, _ := r.old.ListGroups(ctx) // an error only costs the warnings below
	for _, g := range groups.Sorted() {
		if g.State != "Empty" && g.State != "Dead" {
			r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{
				Kind: "group", Name: g.Group,
				Reason: "it has members on the old side; unless they stop first, its offsets are not copied",
			})
		}
	}
	_, plan.Truncations, err = r.findTruncations(ctx)
	return err
}

// findTruncations returns the common points of the topics to adopt, by topic and partition, and the ranges that the old
// side has above them.
func (r *Reversal) findTruncations(ctx context.Context) (map[string][]model.Offset, []Truncation, error) {
	searches, err := r.commonPoints(ctx, r.Plan.Follow.adoptions)
	points := map[string][]model.Offset{}
	truncations := []Truncation{}
	for _, t := range r.Plan.Follow.adoptions {
		for _, s := range searches[t.Name] {
			points[t.Name] = append(points[t.Name], model.Offset(s.common))
			if s.common < s.oldEnd {
				truncations = append(truncations, Truncation{Topic: t.Name, Partition: s.partition, From: s.common, To: s.oldEnd})
			}
		}
	}
	return points, truncations, err
}

// mirrorBack executes Plan.Follow: steps 2 to 4 of the package comment's first list.
func (r *Reversal) mirrorBack(ctx context.Context) (*Result, error) {
	plan := r.Plan.Follow
	old := r.jobs(r.old)
	result := &Result{}
	if !plan.exists {
		if _, err := old.Create(ctx, r.options.Mirror, mirrorjob.Create{Spec: plan.spec}, r.options.Login); err != nil {
			return nil, fmt.Errorf("create the old side's mirror: %w; "+
				"--address and --address-config set how the old side connects to this cluster", err)
		}
	} else if err := old.Update(ctx, r.options.Mirror, mirrorjob.Update{ExcludedTopics: &plan.spec.ExcludedTopics}, nil); err != nil {
		return nil, err
	}
	if len(plan.adoptions) > 0 {
		var err error
		if result.Truncations, err = r.adopt(ctx); err != nil {
			return nil, err
		}
	}
	if err := r.runStep(ctx, r.promoted, mirrorjob.Reverse{Unfence: true}); err != nil {
		return nil, fmt.Errorf("lift the fence: %w", err)
	}
	if err := old.Resume(ctx, r.options.Mirror, mirrorjob.Resume{}); err != nil {
		return nil, err
	}
	return result, r.jobs(r.promoted).Delete(ctx, r.options.Mirror, mirrorjob.Delete{})
}

// adopt puts the old side's existing topics under its new mirror. It stops writes to them, saves their records above
// the common points, and truncates them there.
func (r *Reversal) adopt(ctx context.Context) ([]Truncation, error) {
	var adoptions []mirrorjob.Adoption
	for _, t := range r.Plan.Follow.adoptions {
		topic := r.promotedMetadata.Topics[t.Name]
		a := mirrorjob.Adoption{Topic: t.Name, ID: model.TopicID(topic.ID), Partitions: int32(len(topic.Partitions))}
		for _, p := range topic.Partitions {
			a.Epoch = max(a.Epoch, model.LeaderEpoch(p.LeaderEpoch))
		}
		adoptions = append(adoptions, a)
	}
	if err := r.runStep(ctx, r.old, mirrorjob.Reverse{Adopt: adoptions}); err != nil {
		return nil, fmt.Errorf("stop writes to the old side: %w", err)
	}
	points, truncations, err := r.findTruncations(ctx) // the old side may have accepted writes since the plan was made
	if err != nil {
		return nil, err
	}
	for i := range truncations {
		if err := r.save(ctx, &truncations[i]); err != nil {
			return nil, fmt.Errorf("save %s-%d from offset %d on: %w; nothing was truncated",
				truncations[i].Topic, truncations[i].Partition, truncations[i].From, err)
		}
		r.options.Progress("Partitions saved", int64(i+1), int64(len(truncations)))
	}
	if err := r.runStep(ctx, r.old, mirrorjob.Reverse{Follow: points}); err != nil {
		return nil, fmt.Errorf("truncate the old side's logs: %w", err)
	}
	return truncations, nil
}
