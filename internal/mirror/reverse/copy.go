package reverse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
)

// journalTopic returns the name of the topic in which a copy to Kafka records its progress. The name includes the
// mirror's creation time, so that a later mirror with the same name starts with an empty journal.
func (r *Reversal) journalTopic() string {
	return fmt.Sprintf("%s%s.%d", copyback.JournalPrefix, r.options.Mirror, r.status.Created.UnixMilli())
}

// planCopy plans a reversal that produces the new records to the old side, and sets Plan.Copy.
func (r *Reversal) planCopy(ctx context.Context) error {
	all, err := r.selectTopics()
	if err != nil {
		return err
	}
	allMirrors, err := r.jobs(r.promoted).List(ctx, mirrorjob.Status{Brief: true})
	if err != nil {
		return err
	}
	r.copier, err = copyback.Open(ctx, copyback.Options{
		From: r.options.Promoted, To: r.options.Old, Journal: r.journalTopic(), Translate: r.options.Translate,
		Progress: r.options.Progress,
	})
	if err != nil {
		return err
	}
	var topics []copyback.Topic
	var shared []*mirrorjob.TopicStatus // the topics whose common points must be searched for
	for _, t := range all {
		status := topicStatus(r.status, t.Topic)
		existsAtKafka := r.oldMetadata.Topics.Has(t.Topic)
		switch {
		case status == nil && slices.ContainsFunc(allMirrors, func(m mirrorjob.MirrorStatus) bool { return topicStatus(&m, t.Topic) != nil }):
			continue // the topic belongs to another mirror
		case r.copier.Began(t.Topic) || !existsAtKafka: // the common points are in the journal, or are 0
		case status == nil:
			r.leaveOut(t.Topic, "Kafka has another topic of this name; delete it at Kafka to have this one copied")
			continue
		default:
			shared = append(shared, status)
		}
		topics = append(topics, copyback.Topic{Name: t.Topic, ID: t.ID.String(), Common: make([]int64, len(t.Partitions))})
	}
	searches, err := r.commonPoints(ctx, shared)
	if err != nil {
		return err
	}
	for _, t := range topics {
		for i, s := range searches[t.Name] {
			t.Common[i] = s.common
		}
	}
	r.Plan.Copy, err = r.copier.Plan(ctx, topics)
	return err
}

// copyBack executes Plan.Copy: it lifts the fence, catches up, closes the topics to writes, copies the remaining
// records, and commits the groups' offsets at Kafka.
func (r *Reversal) copyBack(ctx context.Context) (*Result, error) {
	selected, err := newSelection(r.status.Spec.Groups, r.status.Spec.ExcludedGroups)
	if err != nil {
		return nil, err
	}
	if err := r.runStep(ctx, r.promoted, mirrorjob.Reverse{Unfence: true}); err != nil {
		return nil, fmt.Errorf("lift the fence: %w", err)
	}
	if err := r.copier.CatchUp(ctx); err != nil {
		return nil, err
	}
	var names []string
	for _, t := range r.Plan.Copy.Topics {
		names = append(names, t.Topic)
	}
	if len(names) > 0 {
		err = r.runStep(ctx, r.promoted, mirrorjob.Reverse{Close: names})
	}
	result := &Result{Journal: r.journalTopic()}
	if err == nil {
		result.Topics, err = r.copier.Finish(ctx)
	}
	if err == nil {
		result.Groups, err = r.copier.CommitGroups(ctx, selected)
	}
	if err == nil {
		err = r.checkNoNewTopic(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; the topics are closed to writes: run the command again to continue, "+
			"or with --reopen to stay on this cluster", err)
	}
	return result, nil
}

// checkNoNewTopic fails if a matching topic was created after the plan was made. The copy would silently miss that
// topic.
func (r *Reversal) checkNoNewTopic(ctx context.Context) error {
	matches, err := newSelection(r.status.Spec.Topics, slices.Concat(r.status.Spec.ExcludedTopics, r.options.ExcludedTopics))
	if err != nil {
		return err
	}
	now, err := r.promoted.ListTopics(ctx)
	for _, name := range now.Names() {
		if !r.promotedMetadata.Topics.Has(name) && matches(name) && !strings.HasPrefix(name, copyback.JournalPrefix) {
			return fmt.Errorf("topic %s was created during the reversal", name)
		}
	}
	return err
}

// Reopen makes the topics that a copy to Kafka has closed writable again, and returns their names. It does not connect
// to Kafka.
func Reopen(ctx context.Context, jobs mirrors.Client, mirror string) ([]string, error) {
	status, err := jobs.Status(ctx, mirror)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range status.Topics {
		if t.Phase == model.MirrorClosed.String() {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil, errors.New("no topic of the mirror is closed")
	}
	_, err = jobs.Run(ctx, mirrorjob.Request{Mirror: mirror, Reverse: &mirrorjob.Reverse{Reopen: names}})
	return names, err
}
