package reverse

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
)

// Options configures a reversal.
type Options struct {
	Mirror string
	// Promoted connects to the promoted cluster, and Old to its former source. Old.Servers defaults to the mirror's
	// source.
	Promoted, Old  client.Options
	ExcludedTopics []string

	// Address and Login are the bootstrap servers and credentials with which the old side's nodes connect to the
	// promoted cluster. Address defaults to all nodes of the promoted cluster.
	Address []string
	Login   mirrorjob.Login
	// Save is the directory for truncated records. If it is empty, a reversal that would truncate records fails.
	Save string

	// Copy produces the records to the old side even if that is a chronik cluster, which could mirror them.
	Copy bool
	// Translate lets copied records get lower offsets, instead of filling offset gaps with transaction markers.
	Translate bool

	// Progress, if not nil, is called with the progress of the current step. total is 0 if it is unknown.
	Progress func(step string, done, total int64)
}

// Plan says what a reversal will do.
type Plan struct {
	Mirror string   `json:"mirror"`
	Old    []string `json:"old_side"`
	// Exactly one is set: Follow if the old side becomes a mirror, and Copy if the records are produced to it.
	Follow  *FollowPlan         `json:"follow,omitempty"`
	Copy    *copyback.Plan      `json:"copy,omitempty"`
	LeftOut []mirrorjob.LeftOut `json:"left_out,omitempty"`
}

// Result says what a reversal has done.
type Result struct {
	Truncations []Truncation      `json:"cuts,omitempty"`
	Topics      []copyback.Result `json:"topics,omitempty"`
	Groups      []copyback.Group  `json:"groups,omitempty"`
	// Journal is the chronik topic that maps each copied record to its offset in Kafka.
	Journal string `json:"journal,omitempty"`
}

// Reversal is a reversal that Prepare has planned, and that Run executes. The caller must close it.
type Reversal struct {
	Plan Plan

	options       Options
	promoted, old *client.Cluster
	status        *mirrorjob.MirrorStatus // the promoted cluster's mirror
	// Both clusters' metadata, as of the time of planning.
	promotedMetadata, oldMetadata kadm.Metadata
	copier                        *copyback.Copier
}

// Prepare plans a reversal, and changes nothing.
func Prepare(ctx context.Context, o Options) (*Reversal, error) {
	if o.Progress == nil {
		o.Progress = func(string, int64, int64) {}
	}
	r := &Reversal{options: o}
	if err := r.prepare(ctx); err != nil {
		r.Close()
		return nil, err
	}
	r.planSchemas(ctx)
	return r, nil
}

// prepare connects to both clusters, checks that the mirror can be reversed, and makes the plan that suits the old
// side.
func (r *Reversal) prepare(ctx context.Context) (err error) {
	if _, err := newSelection(nil, r.options.ExcludedTopics); err != nil {
		return fmt.Errorf("--exclude-topics takes regular expressions: %w", err)
	}
	if r.promoted, err = client.Open(ctx, r.options.Promoted); err != nil {
		return err
	}
	if r.status, err = r.jobs(r.promoted).Status(ctx, r.options.Mirror); err != nil {
		return err
	}
	for _, t := range r.status.Topics {
		if t.Phase != model.MirrorPromoted.String() && t.Phase != model.MirrorClosed.String() {
			return fmt.Errorf("topic %s is %s, and only a mirror whose topics are all promoted can be reversed: "+
				"run chronik mirror promote %s, or chronik mirror failover", t.Name, t.Phase, r.options.Mirror)
		}
	}
	if len(r.options.Old.Servers) == 0 {
		r.options.Old.Servers = r.status.Spec.Source
		r.options.Old.Origin = "the mirror's source"
	}
	if r.old, err = client.Open(ctx, r.options.Old); err != nil {
		return fmt.Errorf("%w; set the old side's address with --source, and its credentials with --source-config", err)
	}
	if r.promotedMetadata, err = r.promoted.Metadata(ctx); err != nil {
		return err
	}
	if r.oldMetadata, err = r.old.Metadata(ctx); err != nil {
		return fmt.Errorf("describe the old side: %w", err)
	}
	if r.status.SourceID != "" && r.oldMetadata.Cluster != r.status.SourceID {
		return fmt.Errorf("the cluster at %s has the id %s, and the mirror's source had %s; a new cluster needs no reversal: "+
			"run chronik mirror create there", r.options.Old.Servers[0], r.oldMetadata.Cluster, r.status.SourceID)
	}
	r.Plan = Plan{Mirror: r.options.Mirror, Old: r.options.Old.Servers}
	// A journal means that an earlier run has begun to copy. Switching to a mirror would truncate the copied records.
	if r.options.Copy || r.promotedMetadata.Topics.Has(r.journalTopic()) {
		return r.planCopy(ctx)
	}
	switch mirrors, canMirror, err := r.oldMirrors(ctx); {
	case err != nil:
		return fmt.Errorf("list the old side's mirrors: %w; if it is Kafka, give --copy", err)
	case canMirror:
		return r.planFollow(ctx, mirrors)
	}
	return r.planCopy(ctx)
}

// oldMirrors returns the old side's mirrors, and whether the old side supports mirroring at all.
func (r *Reversal) oldMirrors(ctx context.Context) ([]mirrorjob.MirrorStatus, bool, error) {
	versions, err := r.old.ApiVersions(ctx)
	if err != nil {
		return nil, false, err
	}
	for _, v := range versions {
		if v.Err == nil {
			if _, ok := v.KeyMaxVersion(kmsg.UpdateFeatures.Int16()); !ok {
				return nil, false, nil
			}
		}
	}
	listed, err := r.jobs(r.old).List(ctx, mirrorjob.Status{Brief: true})
	// Kafka treats the request as an ordinary UpdateFeatures. With ZooKeeper, it rejects one without updates.
	if errors.Is(err, mirrors.ErrUnsupported) || errors.Is(err, kerr.InvalidRequest) {
		return nil, false, nil
	}
	// Kafka also requires ALTER for it. A denial is taken to come from Kafka if the cluster reports no chronik node info.
	if errors.Is(err, kerr.ClusterAuthorizationFailed) && (nodeinfo.Request{}).Report(ctx, r.old) == nil {
		return nil, false, nil
	}
	return listed, true, err
}

// Run executes the plan.
func (r *Reversal) Run(ctx context.Context) (*Result, error) {
	// A running mirror would mistake the topics and records that go to the old side for new activity at its source.
	if err := r.jobs(r.promoted).Pause(ctx, r.options.Mirror); err != nil {
		return nil, err
	}
	if r.Plan.Copy != nil {
		return r.copyBack(ctx)
	}
	return r.mirrorBack(ctx)
}

// Close closes the connections.
func (r *Reversal) Close() {
	if r.copier != nil {
		r.copier.Close()
	}
	for _, c := range []*client.Cluster{r.promoted, r.old} {
		if c != nil {
			c.Close()
		}
	}
}

// jobs returns a client for a cluster's mirror jobs, which forwards their progress.
func (r *Reversal) jobs(c *client.Cluster) mirrors.Client {
	return mirrors.Client{Cluster: c, Progress: func(p mirrorjob.Progress) { r.options.Progress(p.Step, p.Done, p.Total) }}
}

// runStep runs one step of the reversal on a cluster's active controller, where package steps executes it.
func (r *Reversal) runStep(ctx context.Context, c *client.Cluster, step mirrorjob.Reverse) error {
	_, err := r.jobs(c).Run(ctx, mirrorjob.Request{Mirror: r.options.Mirror, Reverse: &step})
	return err
}

func (r *Reversal) leaveOut(topic, reason string) {
	r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{Kind: "topic", Name: topic, Reason: reason})
}

// topicStatus returns the status of a topic in a mirror, or nil if the mirror has no such topic.
func topicStatus(m *mirrorjob.MirrorStatus, topic string) *mirrorjob.TopicStatus {
	i, found := slices.BinarySearchFunc(m.Topics, topic, func(t mirrorjob.TopicStatus, name string) int {
		return strings.Compare(t.Name, name)
	})
	if !found {
		return nil
	}
	return &m.Topics[i]
}

// selectTopics returns the promoted cluster's topics to reverse: the mirror's own topics, and other topics that match
// its patterns. Topics that Options.ExcludedTopics matches are added to Plan.LeftOut instead.
func (r *Reversal) selectTopics() (topics []kadm.TopicDetail, _ error) {
	matches, err := newSelection(r.status.Spec.Topics, r.status.Spec.ExcludedTopics)
	if err != nil {
		return nil, err
	}
	wanted, err := newSelection(nil, r.options.ExcludedTopics)
	if err != nil {
		return nil, err
	}
	for _, t := range r.promotedMetadata.Topics.Sorted() {
		switch {
		case t.IsInternal || strings.HasPrefix(t.Topic, copyback.JournalPrefix):
		case topicStatus(r.status, t.Topic) == nil && !matches(t.Topic):
		case !wanted(t.Topic):
			r.leaveOut(t.Topic, "--exclude-topics names it")
		default:
			topics = append(topics, t)
		}
	}
	for _, t := range r.status.Topics {
		if wanted(t.Name) && len(r.promotedMetadata.Topics[t.Name].Partitions) != len(t.Partitions) {
			return nil, fmt.Errorf("topic %s has just changed, or the user lacks DESCRIBE on it", t.Name)
		}
	}
	return topics, nil
}

// newSelection compiles regular expressions into a predicate. A name is selected if it fully matches an included
// pattern, or there is none, and matches no excluded pattern.
func newSelection(included, excluded []string) (func(name string) bool, error) {
	var lists [2][]*regexp.Regexp
	for i, patterns := range [][]string{included, excluded} {
		for _, pattern := range patterns {
			compiled, err := regexp.Compile("^(?:" + pattern + ")$")
			if err != nil {
				return nil, err
			}
			lists[i] = append(lists[i], compiled)
		}
	}
	return func(name string) bool {
		matches := func(r *regexp.Regexp) bool { return r.MatchString(name) }
		isIncluded := len(included) == 0 || slices.ContainsFunc(lists[0], matches)
		return isIncluded && !slices.ContainsFunc(lists[1], matches)
	}, nil
}
