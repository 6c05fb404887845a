package reverse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse/copyback"
)

// Options configures a reversal.
type Options struct {
	Mirror string
	// Promoted connects to the promoted cluster, and Old to its former source. Old.Servers defaults to the mirror's
	// source.
	Promoted, Old client.Options
	// Topics names the topics to reverse; the default is all that have moved. ExcludedTopics has regular expressions.
	Topics, ExcludedTopics []string
	// Accept must cover Plan.LeftOut, or Run changes nothing.
	Accept loss.Consent

	// Address and Login are the bootstrap servers and credentials with which the old side's nodes connect to the
	// promoted cluster. Address defaults to all nodes of the promoted cluster.
	Address []string
	Login   mirrorjob.Login
	// Save, if set, is the directory for a copy of the records that the old side loses. SaveByDefault says that the operator has
	// not named it.
	Save          string
	SaveByDefault bool

	// Copy produces the records to the old side even if that is a chronik cluster, which could mirror them.
	Copy bool
	// Translate lets copied records get lower offsets, instead of filling offset gaps with transaction markers.
	Translate bool
	// DeleteRecords lets a copy delete the old side's records below the promoted cluster's log start offsets.
	DeleteRecords bool

	// Progress, if not nil, is called with the progress of the current step. total is 0 if it is unknown.
	Progress func(step string, done, total int64)
}

// Plan says what a reversal will do.
type Plan struct {
	Mirror string   `json:"mirror"`
	Old    []string `json:"old_side"`
	// Exactly one is set: Follow if the old side becomes a mirror, and Copy if the records are produced to it.
	Follow *FollowPlan    `json:"follow,omitempty"`
	Copy   *copyback.Plan `json:"copy,omitempty"`
	// Account has what the reversal loses, and LeftOut its exceptions, which need the operator's consent.
	Account loss.Account `json:"account"`
	LeftOut []loss.Entry `json:"left_out,omitempty"`
	// Staying has the topics that match the mirror's patterns, but that the reversal is not meant for.
	Staying []loss.Entry `json:"staying,omitempty"`
}

// Result says what a reversal has done.
type Result struct {
	Truncations []Truncation             `json:"cuts,omitempty"`
	Saved       []mirrorjob.Save         `json:"saved,omitempty"`
	Offsets     []mirrorjob.OffsetChange `json:"offsets,omitempty"`
	Topics      []copyback.Result        `json:"topics,omitempty"`
	Groups      []copyback.Group         `json:"groups,omitempty"`
	// Journal is the chronik topic that maps each copied record to its offset in Kafka.
	Journal string `json:"journal,omitempty"`
}

// Reversal is a reversal that Prepare has planned, and that Run executes. The caller must close it.
type Reversal struct {
	Plan Plan

	options       Options
	promoted, old side
	// wanted reports whether the options allow that a topic is taken.
	wanted func(topic string) bool
	copier *copyback.Copier
	// deleted has the topics that were deleted here, and that the old side keeps by consent.
	deleted []string
	// groupSettings has the values that both sides last had in common, for a copy.
	groupSettings map[string]map[string]string
}

// open connects to the promoted cluster, and describes its mirror.
func (r *Reversal) open(ctx context.Context) (err error) {
	if r.options.Progress == nil {
		r.options.Progress = func(string, int64, int64) {}
	}
	for _, pattern := range r.options.ExcludedTopics {
		if _, err := regexp.Compile(whole(pattern)); err != nil {
			return fmt.Errorf("--exclude-topics takes regular expressions: %w", err)
		}
	}
	named, allowed := setOf(r.options.Topics), selection(nil, r.options.ExcludedTopics)
	r.wanted = func(topic string) bool { return (len(named) == 0 || named[topic]) && allowed(topic) }
	if err := r.promoted.connect(ctx, r.options.Promoted, &r.options); err != nil {
		return err
	}
	if r.promoted.status, err = r.promoted.jobs.Status(ctx, r.options.Mirror); err != nil {
		return err
	}
	r.promoted.facts, err = r.promoted.ask(ctx, mirrorjob.Reverse{Step: mirrorjob.StepDescribe})
	return err
}

// Prepare plans a reversal, and changes nothing.
func Prepare(ctx context.Context, o Options) (*Reversal, error) {
	r := &Reversal{options: o}
	if err := r.prepare(ctx); err != nil {
		r.Close()
		return nil, err
	}
	r.planDeletedTopics()
	r.planSchemas(ctx)
	r.Plan.LeftOut = r.Plan.Account.Exceptions()
	return r, nil
}

// prepare connects to both clusters, selects the topics, and plans a mirror if the old side can be one, or else a copy. Topics that
// an earlier run has begun to copy must go on that way, since a mirror at the old side would truncate the copied records.
func (r *Reversal) prepare(ctx context.Context) (err error) {
	if err := r.open(ctx); err != nil {
		return err
	}
	if r.promoted.mirrors, err = r.promoted.jobs.List(ctx, mirrorjob.Status{Brief: true}); err != nil {
		return err
	}
	if err := r.openOld(ctx); err != nil {
		return err
	}
	if r.promoted.metadata, err = r.promoted.Metadata(ctx); err != nil {
		return err
	}
	r.Plan = Plan{Mirror: r.options.Mirror, Old: r.options.Old.Servers, Account: loss.Account{}}
	canMirror, unlisted := false, error(nil)
	if !r.options.Copy {
		canMirror, unlisted = r.old.listMirrors(ctx)
	}
	if !canMirror || r.promoted.metadata.Topics.Has(r.journalTopic()) {
		if err := r.openCopier(ctx); err != nil {
			return err
		}
	}
	topics, err := r.selectTopics()
	copied := slices.IndexFunc(topics, r.beganCopy)
	other := slices.IndexFunc(topics, func(t kadm.TopicDetail) bool { return !r.beganCopy(t) })
	switch {
	case err != nil:
		return err
	case !canMirror || copied >= 0 && other < 0:
		return r.planCopy(ctx, topics)
	case unlisted != nil:
		return fmt.Errorf("list the old side's mirrors: %w; if it is Kafka, give --copy", unlisted)
	case copied >= 0:
		return fmt.Errorf("topic %s has gone back by a copy, or has begun to, and %s has not: give --copy to copy both, "+
			"or reverse them separately with --topics", topics[copied].Topic, topics[other].Topic)
	}
	return r.planFollow(ctx, topics)
}

// openOld connects to the old side, and checks that it is the mirror's source.
func (r *Reversal) openOld(ctx context.Context) (err error) {
	if len(r.options.Old.Servers) == 0 {
		r.options.Old.Servers, r.options.Old.Origin = r.promoted.status.Spec.Source, "the mirror's source"
	}
	if err := r.old.connect(ctx, r.options.Old, &r.options); err != nil {
		return fmt.Errorf("%w; set the old side's address with --source, and its credentials with --source-config", err)
	}
	r.old.reader.BytesPerSecond = r.promoted.status.Spec.Rate
	if r.old.metadata, err = r.old.Metadata(ctx); err != nil {
		return fmt.Errorf("describe the old side: %w", err)
	}
	if r.promoted.status.SourceID != "" && r.old.metadata.Cluster != r.promoted.status.SourceID {
		return fmt.Errorf("the cluster at %s has the id %s, and the mirror's source had %s; a new cluster needs no reversal: "+
			"run chronik mirror create there", r.options.Old.Servers[0], r.old.metadata.Cluster, r.promoted.status.SourceID)
	}
	return nil
}

// Check returns the error with which Run would refuse to begin, or nil.
func (r *Reversal) Check() error { return r.options.Accept.Require(r.Plan.LeftOut) }

// Run executes the plan. It changes nothing unless Options.Accept covers the plan's exceptions.
func (r *Reversal) Run(ctx context.Context) (*Result, error) {
	if err := r.Check(); err != nil {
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
	for _, c := range []*client.Cluster{r.promoted.Cluster, r.old.Cluster} {
		if c != nil {
			c.Close()
		}
	}
}

// side is one of the two clusters, with what the plan has read of it.
type side struct {
	*client.Cluster
	jobs     mirrors.Client
	reader   *scan.Reader // of uncommitted records; the old side's keeps to the mirror's rate
	metadata kadm.Metadata
	mirrors  []mirrorjob.MirrorStatus
	// Both sides' mirrors have the same name. status is nil if the old side has none yet.
	name   string
	status *mirrorjob.MirrorStatus
	facts  mirrorjob.ReverseResult
}

// connect opens the side. The progress of its jobs goes to Options.Progress.
func (s *side) connect(ctx context.Context, to client.Options, o *Options) (err error) {
	s.Cluster, err = client.Open(ctx, to)
	s.reader = &scan.Reader{Cluster: s.Cluster, Uncommitted: true, RetryTimeout: retryTimeout}
	s.name, s.jobs = o.Mirror, mirrors.Client{Cluster: s.Cluster, Progress: func(p mirrorjob.Progress) { o.Progress(p.Step, p.Done, p.Total) }}
	return err
}

// run runs one step of the reversal on the active controller, where package steps executes it.
func (s *side) run(ctx context.Context, step mirrorjob.Reverse) error {
	_, err := s.jobs.Run(ctx, mirrorjob.Request{Mirror: s.name, Reverse: &step})
	return err
}

// ask runs a step that changes nothing, and returns its result.
func (s *side) ask(ctx context.Context, step mirrorjob.Reverse) (mirrorjob.ReverseResult, error) {
	step.DryRun = true
	request := mirrorjob.Request{Mirror: s.name, Reverse: &step}
	result, err := mirrors.Result[mirrorjob.ReverseResult](ctx, s.jobs, request)
	if err != nil {
		return mirrorjob.ReverseResult{}, err
	}
	return *result, nil
}

// checkReleases fails if a running node is too old for a mirror in the other direction. Each job checks the controller, but the
// leaders decide what is kept, saved and erased.
func (s *side) checkReleases(ctx context.Context) error {
	all := client.OldNodesError{}
	for _, b := range s.metadata.Brokers {
		err := client.CheckRelease(ctx, s.Broker(b.NodeID))
		if old, ok := errors.AsType[client.OldNodesError](err); ok {
			maps.Copy(all, old)
		} else if err != nil {
			return fmt.Errorf("ask node %d for its release: %w", b.NodeID, err)
		}
	}
	return all.OrNil()
}

// listMirrors sets s.mirrors and s.status, and reports whether the cluster supports mirroring at all.
func (s *side) listMirrors(ctx context.Context) (_ bool, err error) {
	s.mirrors, err = s.jobs.List(ctx, mirrorjob.Status{Brief: true})
	// Kafka treats the request as an ordinary UpdateFeatures. With ZooKeeper, it rejects one without updates. It also requires
	// ALTER for it. A denial is taken to come from Kafka if the cluster reports no chronik node info.
	if errors.Is(err, mirrors.ErrUnsupported) || errors.Is(err, kerr.InvalidRequest) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed) && (nodeinfo.Request{}).Report(ctx, s) == nil {
		return false, nil
	}
	if i := slices.IndexFunc(s.mirrors, func(m mirrorjob.MirrorStatus) bool { return m.Name == s.name }); i >= 0 {
		s.status = &s.mirrors[i]
	}
	return true, err
}

// topic returns the status of a topic in the side's mirror, or nil.
func (s *side) topic(name string) *mirrorjob.TopicStatus { return topicStatus(s.status, name) }

// otherMirrorOf returns the name of another mirror that has a topic, or "", and whether it still copies the topic.
func (s *side) otherMirrorOf(topic string) (name string, copies bool) {
	for _, m := range s.mirrors {
		if t := topicStatus(&m, topic); t != nil && m.Name != s.name {
			return m.Name, isCopied(t)
		}
	}
	return "", false
}

// topicStatus returns the status of a topic in a mirror, or nil if there is no such mirror or topic.
func topicStatus(m *mirrorjob.MirrorStatus, topic string) *mirrorjob.TopicStatus {
	if m == nil {
		return nil
	}
	i, found := slices.BinarySearchFunc(m.Topics, topic, func(t mirrorjob.TopicStatus, name string) int { return strings.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return &m.Topics[i]
}

// inPhase reports whether a topic, which may be nil, is in one of the phases.
func inPhase(t *mirrorjob.TopicStatus, phases ...model.MirrorPhase) bool {
	return t != nil && slices.ContainsFunc(phases, func(p model.MirrorPhase) bool { return p.String() == t.Phase })
}

// isCopied reports whether a topic still gets its records from its mirror's source.
func isCopied(t *mirrorjob.TopicStatus) bool {
	return inPhase(t, model.MirrorFollowing, model.MirrorHeld)
}

// isReturned reports whether a topic has completed its way back to Kafka.
func isReturned(t *mirrorjob.TopicStatus) bool {
	return inPhase(t, model.MirrorClosed) && t.Owner == mirrorjob.OwnerSource
}
