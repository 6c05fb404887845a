package reverse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
)

// journalTopic returns the name of the topic in which a copy to Kafka records its progress. The name includes the
// mirror's creation time, so that a later mirror with the same name starts with an empty journal.
func (r *Reversal) journalTopic() string {
	return fmt.Sprintf("%s%s.%d", copyback.JournalPrefix, r.options.Mirror, r.promoted.status.Created.UnixMilli())
}

// copyBackStep runs one of the steps that only a copy to Kafka has.
func (r *Reversal) copyBackStep(ctx context.Context, step mirrorjob.CopyBackStep, topics []mirrorjob.WayBack) (*mirrorjob.CopyBackResult, error) {
	q := mirrorjob.CopyBack{
		Step: step, Topics: topics, Accept: r.options.Accept, DryRun: step == mirrorjob.CopyBackSurvey || step == mirrorjob.CopyBackGroups,
	}
	return mirrors.Result[mirrorjob.CopyBackResult](ctx, r.promoted.jobs, mirrorjob.Request{Mirror: r.options.Mirror, CopyBack: &q})
}

// unchanged returns a record without changes for each topic.
func unchanged(topics []string) (records []mirrorjob.WayBack) {
	for _, name := range topics {
		records = append(records, mirrorjob.WayBack{Topic: name})
	}
	return records
}

// unfence lifts the write fences of topics at the old side.
func (r *Reversal) unfence(ctx context.Context, topics []string) error {
	if err := r.promoted.run(ctx, mirrorjob.Reverse{Step: mirrorjob.StepUnfence, Topics: topics}); err != nil {
		return fmt.Errorf("lift the fence: %w", err)
	}
	return nil
}

// openCopier sets r.copier.
func (r *Reversal) openCopier(ctx context.Context) (err error) {
	r.copier, err = copyback.Open(ctx, copyback.Options{
		Chronik: r.promoted.Cluster, From: r.options.Promoted, To: r.options.Old, Journal: r.journalTopic(),
		Translate: r.options.Translate, DeleteRecords: r.options.DeleteRecords, Accept: r.options.Accept, Progress: r.options.Progress,
		Groups: selection(r.promoted.status.Spec.Groups, r.promoted.status.Spec.ExcludedGroups), Step: r.copyBackStep, Unfence: r.unfence,
	})
	return err
}

// beganCopy reports whether an earlier run has begun to copy a topic, by the mirror's record, or by the journal of an older release.
func (r *Reversal) beganCopy(t kadm.TopicDetail) bool {
	status := r.promoted.topic(t.Topic)
	return r.copier != nil && (status != nil && status.WayBack != nil || r.copier.BeganUnrecorded(t.Topic, t.ID.String()))
}

// selectForCopy returns the names of the topics to copy. Returned topics are taken only by name, or if there is no other.
func (r *Reversal) selectForCopy(all []kadm.TopicDetail) (names []string) {
	skipsReturned := len(r.options.Topics) == 0 &&
		slices.ContainsFunc(all, func(t kadm.TopicDetail) bool { return !isReturned(r.promoted.topic(t.Topic)) })
	for _, t := range all {
		switch status := r.promoted.topic(t.Topic); {
		case skipsReturned && isReturned(status):
			r.keep(t.Topic, "it has gone back already")
		case status == nil && r.old.metadata.Topics.Has(t.Topic) && !r.copier.Began(t.Topic):
			r.Plan.Account.Add(loss.KindTopic, t.Topic, "Kafka has another topic of this name; delete it at Kafka to have this one copied")
		default:
			names = append(names, t.Topic)
		}
	}
	return names
}

// planCopy plans a reversal that produces the new records to the old side, and sets Plan.Copy.
func (r *Reversal) planCopy(ctx context.Context, selected []kadm.TopicDetail) error {
	names := r.selectForCopy(selected)
	survey, err := r.copyBackStep(ctx, mirrorjob.CopyBackSurvey, unchanged(names))
	if err != nil {
		return err
	}
	movedAgain, common := setOf(survey.MovedAgain), map[string][]int64{}
	var topics []copyback.Topic
	var shared []string // the topics whose common points are neither 0 nor in the journal
	for _, name := range names {
		t, status := r.promoted.metadata.Topics[name], r.promoted.topic(name)
		if status != nil && r.old.metadata.Topics.Has(name) && (movedAgain[name] || !r.copier.Began(name)) {
			shared = append(shared, name)
		}
		common[name] = make([]int64, len(t.Partitions))
		topics = append(topics, copyback.Topic{
			Name: name, ID: t.ID.String(), Common: common[name],
			MovedAgain: movedAgain[name], Closed: inPhase(status, model.MirrorClosed), Returned: isReturned(status),
		})
	}
	searches, err := r.commonPoints(ctx, shared)
	if err != nil {
		return err
	}
	for _, s := range searches {
		common[s.Topic][s.Partition] = s.common
	}
	if r.Plan.Copy, err = r.copier.Plan(ctx, topics); err != nil {
		return err
	}
	r.Plan.Account = append(r.Plan.Account, slices.Concat(r.Plan.Copy.Account, survey.LeftOut, r.settingsLeftHere(ctx, names))...)
	rights, err := r.planRights(ctx, names)
	r.groupSettings = rights.GroupSettings
	r.Plan.Account = append(r.Plan.Account, r.copier.CopyGroupSettings(ctx, r.groupSettings, true)...)
	return err
}

// settingsLeftHere returns a notice for each setting that a topic has as its own on either side, and that will have another value
// at Kafka. It omits what the account of retention has, and what is meant for one cluster: the mirror's overrides, tiering,
// and lists of brokers or racks.
func (r *Reversal) settingsLeftHere(ctx context.Context, topics []string) (account loss.Account) {
	spec := r.promoted.status.Spec
	here, failure := r.promoted.DescribeTopicConfigs(ctx, topics...)
	there, err := r.old.DescribeTopicConfigs(ctx, topics...)
	for _, topic := range topics {
		ours, errHere := here.On(topic, func(t *kadm.ResourceConfig) error { return t.Err })
		theirs, errThere := there.On(topic, func(t *kadm.ResourceConfig) error { return t.Err })
		exists := r.old.metadata.Topics.Has(topic)
		if errHere != nil || exists && errThere != nil {
			account.Expect(loss.KindSetting, topic+": all", "they cannot be compared with Kafka's: %v", cmp.Or(failure, errHere, err, errThere))
			continue
		}
		atKafka := r.withoutFence(theirs)
		for _, s := range ours.Configs {
			d, known := settings.LookupTopic(s.Key)
			value, kept := s.MaybeValue(), atKafka[s.Key]
			isSet := s.Source == kmsg.ConfigSourceDynamicTopicConfig
			// The mirror may have left out a value that does not fit this cluster.
			wasUnset := known && kept.Source == kmsg.ConfigSourceDynamicTopicConfig && d.Validate(kept.MaybeValue()) == nil && s.Key != "min.insync.replicas"
			prefix, _, _ := strings.Cut(s.Key, ".")
			forOneCluster := prefix == "remote" || prefix == "local" || strings.HasSuffix(s.Key, ".throttled.replicas") ||
				s.Key == settings.PreferredLeaderRacks || spec.Settings[s.Key] == value || spec.OwnRetention() && prefix == "retention" && value == "-1"
			switch {
			case !known, !isSet && !wasUnset, forOneCluster, !exists && !d.Own:
			case slices.ContainsFunc(r.Plan.Copy.Account, func(e loss.Entry) bool { return e.Name == topic && strings.HasPrefix(e.Reason, s.Key+" ") }):
			case kept.Value == nil:
				account.Expect(loss.KindSetting, topic+": "+s.Key, "it is %.100q here, and Kafka's topic lacks it", value)
			case d.Normalize(value) != d.Normalize(*kept.Value):
				account.Expect(loss.KindSetting, topic+": "+s.Key, "it is %.100q here, and stays %.100q at Kafka; alter the topic there", value, *kept.Value)
			}
		}
	}
	slices.SortFunc(account, func(a, b loss.Entry) int { return cmp.Compare(a.Name, b.Name) })
	return account.AsNotices()
}

// withoutFence returns the settings of a topic at Kafka by name, as they will be once its write fence is lifted.
func (r *Reversal) withoutFence(t kadm.ResourceConfig) map[string]kadm.Config {
	all := map[string]kadm.Config{}
	for _, s := range t.Configs {
		if s.Key == fence.Setting && s.MaybeValue() == fence.Value {
			fences := r.promoted.status.Fences
			if i := slices.IndexFunc(fences, func(f mirrorjob.Fence) bool { return f.Topic == t.Name && f.Previous != "" }); i >= 0 {
				s.Value = &fences[i].Previous
			} else if len(s.Synonyms) > 1 { // the first is the topic's own
				s.Value, s.Source = s.Synonyms[1].Value, s.Synonyms[1].Source
			}
		}
		all[s.Key] = s
	}
	return all
}

// copyBack executes Plan.Copy.
func (r *Reversal) copyBack(ctx context.Context) (*Result, error) {
	result := &Result{Journal: r.journalTopic()}
	if err := r.handOver(ctx, result); err != nil {
		return nil, fmt.Errorf("%w; the way back is unfinished: run the command again to continue, "+
			"or with --reopen to stay on this cluster", err)
	}
	return result, r.pauseIfSpent(ctx)
}

// handOver catches up, closes the topics to writes, copies the remaining records, commits the groups' offsets at Kafka, and
// makes Kafka the topics' owner.
func (r *Reversal) handOver(ctx context.Context, result *Result) (err error) {
	if err := r.copier.CatchUp(ctx); err != nil {
		return err
	}
	var names []string
	for _, t := range r.Plan.Copy.Topics {
		names = append(names, t.Topic)
	}
	if len(names) > 0 {
		if err := r.promoted.run(ctx, mirrorjob.Reverse{Close: names}); err != nil {
			return err
		}
	}
	if result.Topics, err = r.copier.Finish(ctx); err != nil {
		return err
	}
	if result.Groups, err = r.copier.CommitGroups(ctx); err != nil {
		return err
	}
	r.Plan.Account = append(r.Plan.Account, r.copier.CopyGroupSettings(ctx, r.groupSettings, false).Without(r.Plan.Account)...)
	if err := r.checkNothingNew(ctx, names); err != nil {
		return err
	}
	if len(r.deleted) > 0 { // their clients go back too
		if err := r.unfence(ctx, r.deleted); err != nil {
			return err
		}
	}
	_, err = r.copyBackStep(ctx, mirrorjob.CopyBackReturn, r.copier.Changes())
	return err
}

// pauseIfSpent pauses the mirror if all of it has gone back. It would otherwise copy each topic anew that the operator
// deletes here in order to delete the mirror.
func (r *Reversal) pauseIfSpent(ctx context.Context) error {
	if len(r.options.Topics) > 0 {
		return nil
	}
	status, err := r.promoted.jobs.Status(ctx, r.options.Mirror)
	if err != nil || slices.ContainsFunc(status.Topics, func(t mirrorjob.TopicStatus) bool { return !isReturned(&t) }) {
		return err
	}
	return r.promoted.jobs.Pause(ctx, r.options.Mirror)
}

// checkNothingNew fails if the copy would miss what was created after the plan: a schema, unless the operator has accepted
// that, or a matching topic.
func (r *Reversal) checkNothingNew(ctx context.Context, topics []string) error {
	survey, err := r.copyBackStep(ctx, mirrorjob.CopyBackSurvey, unchanged(topics))
	if err != nil {
		return err
	}
	if err := r.options.Accept.Require(survey.LeftOut); err != nil || len(r.options.Topics) > 0 {
		return err
	}
	matches := selection(r.promoted.status.Spec.Topics, r.promoted.status.Spec.ExcludedTopics)
	now, err := r.promoted.ListTopics(ctx)
	for _, t := range now.Sorted() {
		if !r.promoted.metadata.Topics.Has(t.Topic) && matches(t.Topic) && r.wanted(t.Topic) && !isPrivate(t) {
			return fmt.Errorf("topic %s was created during the reversal", t.Topic)
		}
	}
	return err
}
