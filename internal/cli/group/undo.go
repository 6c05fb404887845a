package group

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
	"github.com/chronik/chronik/internal/model"
)

func undoCommand(env *cli.Env) *cobra.Command {
	var number int64
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "undo GROUP",
		Short: "Put back offsets that were reset or deleted",
		Long: `Put back the offsets from before the last reset or deletion, whichever tool has made it.
That brings a deleted group back too. chronik keeps such offsets for seven days; Apache Kafka does not.

An undo is a change like any other, so a second one takes it back. For an older change, give
its number from "chronik group history".`,
		Example:           "  chronik group undo billing --dry-run\n  chronik group undo billing --change 1 --dry-run",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: env.CompleteGroups,
		RunE:              connected(env, func(s session, ctx context.Context, args []string) error { return s.undo(ctx, args[0], number, dryRun) }),
	}
	cmd.Flags().Int64Var(&number, "change", 0, "the `number` of the change (default: the last)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show the preview")
	return cmd
}

func (s session) undo(ctx context.Context, id string, number int64, dryRun bool) error {
	past, err := s.past(ctx, id)
	if err != nil {
		return err
	}
	kept, err := choose(past, number)
	if err != nil {
		return fmt.Errorf("group %q: %w", id, err)
	}
	g, err := s.find(ctx, id)
	switch {
	case errors.Is(err, errNoGroup) && kept.Share:
		g = &summary{Group: id, Type: share}
	case errors.Is(err, errNoGroup):
		g = &summary{Group: id, Type: classic}
	case err != nil:
		return err
	case kept.Share != (g.Type == share):
		return fmt.Errorf("change %d is of an earlier group; %q is a %s group now, which you would have to delete first", kept.Number, id, g.Type)
	}
	s.env.Notef("Change %d: %s at %s, by client %q.", kept.Number, kept.Reason, kept.Time.Local().Format(time.DateTime), kept.ClientID)
	topics, err := s.sameTopics(ctx, kept.Before)
	if err != nil {
		return err
	}
	var moves []move
	for _, o := range kept.Before {
		if topicID, ok := topics[o.Topic]; ok && topicID.String() == o.TopicID {
			m := move{Topic: o.Topic, Partition: o.Partition, topicID: topicID, leaderEpoch: o.LeaderEpoch, metadata: string(o.Metadata)}
			if o.Offset >= 0 {
				m.To = &o.Offset
			}
			moves = append(moves, m)
		}
	}
	if len(moves) == 0 {
		return errors.New("the topics of this change are deleted; `chronik topic undelete` brings one back with its offsets, and --change names an older change")
	}
	return s.carryOut(ctx, g, moves, s.extents(ctx, slices.Collect(maps.Keys(topics))), dryRun)
}

// choose finds a change by its number, or with 0 the last.
func choose(past insight.Past, number int64) (*insight.Kept, error) {
	for i, kept := range past.Kept {
		if number == 0 || kept.Number == number {
			return &past.Kept[i], nil
		}
	}
	switch {
	case !past.Keeps:
		return nil, errors.New("the cluster keeps old offsets only from metadata.version 31 on")
	case number != 0:
		return nil, fmt.Errorf("change %d is not kept; `chronik group history` lists those that are", number)
	}
	return nil, errors.New("no reset or deletion is kept, so there is nothing to undo")
}

// sameTopics returns the topics that are still those of the offsets, and tells of the others.
func (s session) sameTopics(ctx context.Context, offsets []insight.Offset) (map[string]model.TopicID, error) {
	were := make(map[string]string)
	for _, o := range offsets {
		were[o.Topic] = o.TopicID
	}
	known, err := s.cluster.ListTopicsWithInternal(ctx, slices.Collect(maps.Keys(were))...)
	if err != nil {
		return nil, fmt.Errorf("look the topics up: %w", err)
	}
	same := make(map[string]model.TopicID)
	for _, t := range known.Sorted() {
		switch id := model.TopicID(t.ID); {
		case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
			s.env.Notef("Topic %q is left out: it is deleted.", t.Topic)
		case t.Err != nil:
			return nil, fmt.Errorf("topic %q: %w", t.Topic, t.Err)
		case id.String() != were[t.Topic]:
			s.env.Notef("Topic %q is left out: another topic has its name now.", t.Topic)
		default:
			same[t.Topic] = id
		}
	}
	return same, nil
}
