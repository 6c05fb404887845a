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

// Options says what to reverse.
type Options struct {
	Mirror string
	// Promoted reaches the promoted cluster, and Old its former source. Old.Servers defaults to the mirror's.
	Promoted, Old  client.Options
	ExcludedTopics []string

	// Address and Login are how the old side's nodes reach the promoted cluster. Address defaults to all its nodes.
	Address []string
	Login   mirrorjob.Login
	// Save is the directory for the records that are cut. Without one, there must be none.
	Save string

	// Copy treats a chronik cluster like Kafka.
	Copy bool
	// Translate is that of copyback.Options.
	Translate bool

	// Progress, if set, is told how far a step is. A total of 0 is unknown.
	Progress func(step string, done, total int64)
}

// Plan says what a reversal will do.
type Plan struct {
	Mirror string   `json:"mirror"`
	Old    []string `json:"old_side"`
	// Either Follow is set, between chronik clusters, or Copy.
	Follow  *FollowPlan         `json:"follow,omitempty"`
	Copy    *copyback.Plan      `json:"copy,omitempty"`
	LeftOut []mirrorjob.LeftOut `json:"left_out,omitempty"`
}

// Result says what a reversal has done.
type Result struct {
	Cuts   []Cut             `json:"cuts,omitempty"`
	Topics []copyback.Result `json:"topics,omitempty"`
	Groups []copyback.Group  `json:"groups,omitempty"`
	// Journal is the topic that says where each copied record is in Kafka.
	Journal string `json:"journal,omitempty"`
}

// Reversal is a planned reversal.
type Reversal struct {
	Plan Plan

	o             Options
	promoted, old *client.Cluster
	status        *mirrorjob.MirrorStatus
	// ours and theirs are the metadata of the promoted cluster and of the old side.
	ours, theirs kadm.Metadata
	copier       *copyback.Copier
}

// Prepare plans a reversal, and changes nothing.
func Prepare(ctx context.Context, o Options) (*Reversal, error) {
	if o.Progress == nil {
		o.Progress = func(string, int64, int64) {}
	}
	r := &Reversal{o: o}
	if err := r.prepare(ctx); err != nil {
		r.Close()
		return nil, err
	}
	r.planSchemas(ctx)
	return r, nil
}

func (r *Reversal) prepare(ctx context.Context) (err error) {
	if _, err := newSelection(nil, r.o.ExcludedTopics); err != nil {
		return fmt.Errorf("--exclude-topics takes regular expressions: %w", err)
	}
	if r.promoted, err = client.Open(ctx, r.o.Promoted); err != nil {
		return err
	}
	if r.status, err = r.jobs(r.promoted).Status(ctx, r.o.Mirror); err != nil {
		return err
	}
	for _, t := range r.status.Topics {
		if t.Phase != model.MirrorPromoted.String() && t.Phase != model.MirrorClosed.String() {
			return fmt.Errorf("topic %s is %s, and only a mirror whose topics are all promoted can be reversed: "+
				"run chronik mirror promote %s, or chronik mirror failover", t.Name, t.Phase, r.o.Mirror)
		}
	}
	if len(r.o.Old.Servers) == 0 {
		r.o.Old.Servers, r.o.Old.Origin = r.status.Spec.Source, "the mirror's source"
	}
	if r.old, err = client.Open(ctx, r.o.Old); err != nil {
		return fmt.Errorf("%w; give its address with --source, and its login with --source-config", err)
	}
	if r.ours, err = r.promoted.Metadata(ctx); err != nil {
		return err
	}
	if r.theirs, err = r.old.Metadata(ctx); err != nil {
		return fmt.Errorf("describe the old side: %w", err)
	}
	if r.status.SourceID != "" && r.theirs.Cluster != r.status.SourceID {
		return fmt.Errorf("the cluster at %s has the id %s, and the mirror's source had %s; a new cluster needs no reversal: "+
			"run chronik mirror create there", r.o.Old.Servers[0], r.theirs.Cluster, r.status.SourceID)
	}
	r.Plan = Plan{Mirror: r.o.Mirror, Old: r.o.Old.Servers}
	// An earlier run with --copy has left a journal, and records that following would cut.
	if r.o.Copy || r.ours.Topics.Has(r.journal()) {
		return r.planCopy(ctx)
	}
	switch mirrors, chronik, err := r.oldMirrors(ctx); {
	case err != nil:
		return fmt.Errorf("list the old side's mirrors: %w; if it is Kafka, give --copy", err)
	case chronik:
		return r.planFollow(ctx, mirrors)
	}
	return r.planCopy(ctx)
}

// oldMirrors returns the old side's mirrors; false if it cannot have any.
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
	// Kafka takes the question for an update of features: it wants ALTER, and with ZooKeeper it refuses an empty one.
	if errors.Is(err, mirrors.ErrUnsupported) || errors.Is(err, kerr.InvalidRequest) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) && (nodeinfo.Request{}).Report(ctx, r.old) == nil {
		return nil, false, nil
	}
	return listed, true, err
}

// Run carries the plan out.
func (r *Reversal) Run(ctx context.Context) (*Result, error) {
	// A mirror that ran on would take what it is sent for new topics and stray writes.
	if err := r.jobs(r.promoted).Pause(ctx, r.o.Mirror); err != nil {
		return nil, err
	}
	if r.Plan.Copy != nil {
		return r.copyBack(ctx)
	}
	return r.follow(ctx)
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

func (r *Reversal) jobs(c *client.Cluster) mirrors.Client {
	return mirrors.Client{Cluster: c, Progress: func(p mirrorjob.Progress) { r.o.Progress(p.Step, p.Done, p.Total) }}
}

// step has a cluster carry out one step.
func (r *Reversal) step(ctx context.Context, c *client.Cluster, step mirrorjob.Reverse) error {
	_, err := r.jobs(c).Run(ctx, mirrorjob.Request{Mirror: r.o.Mirror, Reverse: &step})
	return err
}

func (r *Reversal) leaveOut(topic, reason string) {
	r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{Kind: "topic", Name: topic, Reason: reason})
}

// mirrored returns the status of one of the mirror's topics, or nil.
func mirrored(m *mirrorjob.MirrorStatus, topic string) *mirrorjob.TopicStatus {
	i, found := slices.BinarySearchFunc(m.Topics, topic, func(t mirrorjob.TopicStatus, name string) int { return strings.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return &m.Topics[i]
}

// topics returns the promoted cluster's topics that go back: the mirror's, and others that match its patterns.
func (r *Reversal) topics() (topics []kadm.TopicDetail, _ error) {
	matches, err := newSelection(r.status.Spec.Topics, r.status.Spec.ExcludedTopics)
	if err != nil {
		return nil, err
	}
	wanted, err := newSelection(nil, r.o.ExcludedTopics)
	if err != nil {
		return nil, err
	}
	for _, t := range r.ours.Topics.Sorted() {
		switch {
		case t.IsInternal || strings.HasPrefix(t.Topic, copyback.JournalPrefix) || mirrored(r.status, t.Topic) == nil && !matches(t.Topic):
		case !wanted(t.Topic):
			r.leaveOut(t.Topic, "--exclude-topics names it")
		default:
			topics = append(topics, t)
		}
	}
	for _, t := range r.status.Topics {
		if wanted(t.Name) && len(r.ours.Topics[t.Name].Partitions) != len(t.Partitions) {
			return nil, fmt.Errorf("topic %s has just changed, or the login may not describe it", t.Name)
		}
	}
	return topics, nil
}

// newSelection compiles patterns like those of a mirror.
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
		return (len(included) == 0 || slices.ContainsFunc(lists[0], matches)) && !slices.ContainsFunc(lists[1], matches)
	}, nil
}
