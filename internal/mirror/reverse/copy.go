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

// journal returns the name of the copy's journal. A later mirror with the same name has another.
func (r *Reversal) journal() string {
	return fmt.Sprintf("%s%s.%d", copyback.JournalPrefix, r.o.Mirror, r.status.Created.UnixMilli())
}

func (r *Reversal) planCopy(ctx context.Context) error {
	all, err := r.topics()
	if err != nil {
		return err
	}
	others, err := r.jobs(r.promoted).List(ctx, mirrorjob.Status{Brief: true})
	if err != nil {
		return err
	}
	r.copier, err = copyback.Open(ctx, copyback.Options{
		From: r.o.Promoted, To: r.o.Old, Journal: r.journal(), Translate: r.o.Translate, Progress: r.o.Progress,
	})
	if err != nil {
		return err
	}
	var topics []copyback.Topic
	var shared []*mirrorjob.TopicStatus
	for _, t := range all {
		ours, there := mirrored(r.status, t.Topic), r.theirs.Topics.Has(t.Topic)
		switch {
		case ours == nil && slices.ContainsFunc(others, func(m mirrorjob.MirrorStatus) bool { return mirrored(&m, t.Topic) != nil }):
			continue
		case r.copier.Began(t.Topic) || !there:
		case ours == nil:
			r.leaveOut(t.Topic, "Kafka has another topic of this name; delete that, and this one is copied")
			continue
		default:
			shared = append(shared, ours)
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

func (r *Reversal) copyBack(ctx context.Context) (*Result, error) {
	selected, err := newSelection(r.status.Spec.Groups, r.status.Spec.ExcludedGroups)
	if err != nil {
		return nil, err
	}
	if err := r.step(ctx, r.promoted, mirrorjob.Reverse{Unfence: true}); err != nil {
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
		err = r.step(ctx, r.promoted, mirrorjob.Reverse{Close: names})
	}
	result := &Result{Journal: r.journal()}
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
		return nil, fmt.Errorf("%w; the topics take no writes now: run the command again to go on, or with --reopen to stay here", err)
	}
	return result, nil
}

// checkNoNewTopic fails if a topic has been created since the plan, which it would otherwise leave behind unnoticed.
func (r *Reversal) checkNoNewTopic(ctx context.Context) error {
	matches, err := newSelection(r.status.Spec.Topics, slices.Concat(r.status.Spec.ExcludedTopics, r.o.ExcludedTopics))
	if err != nil {
		return err
	}
	now, err := r.promoted.ListTopics(ctx)
	for _, name := range now.Names() {
		if !r.ours.Topics.Has(name) && matches(name) && !strings.HasPrefix(name, copyback.JournalPrefix) {
			return fmt.Errorf("topic %s has been created meanwhile", name)
		}
	}
	return err
}

// Reopen makes the topics writable again that a copy has closed, and returns their names. It does not need Kafka.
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
