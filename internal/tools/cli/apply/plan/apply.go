package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// Target is a cluster, and how it is changed.
type Target struct {
	Cluster *client.Cluster
	// Registry is needed only for subjects. It is the cluster's own unless ExternalRegistry is set.
	Registry         rest.Transport
	ExternalRegistry bool
	// Timeout bounds each request, and how long the cluster may take to recover.
	Timeout time.Duration
	// Caller is the client's own principal, or "" if that is not known.
	Caller string
	// Password returns a user's password. ResetPasswords sets it also for users that exist.
	Password       func(*manifest.Object) (string, error)
	ResetPasswords bool
	// Throttle limits reassignments, in bytes per second. EndThrottleBy is the command that removes it after an interruption.
	Throttle      int64
	EndThrottleBy string
}

// lagTimeouts is how many times Target.Timeout a node may show no further change. It may be creating thousands of logs.
const lagTimeouts = 6

var backoff = retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}

// Make returns the checked plan for the declared objects. It changes nothing. If files cannot be applied, its error is
// manifest.Problems.
func (t *Target) Make(ctx context.Context, declared manifest.Objects) (*Plan, error) {
	ids, err := t.readIdentities(ctx, declared)
	if err != nil {
		return nil, err
	}
	resolved, err := ids.resolve(declared)
	if err != nil {
		return nil, err
	}
	observed, err := t.observe(ctx, t.Cluster, resolved)
	if err != nil {
		return nil, err
	}
	p, err := t.compareUsers(ctx, resolved, observed)
	if err != nil {
		return nil, err
	}
	p.warnOfUsers(resolved, ids.superUsers)
	p.warnOfCertificates(resolved, ids)
	p.Warnings = append(p.Warnings, ids.mappedAway(declared)...)
	for _, o := range declared.Of(manifest.Topic) {
		if topic := observed.topics[o.Name]; topic != nil && topic.throttled && !topic.moving {
			p.Warnings = append(p.Warnings, fmt.Sprintf("Topic %s has the throttle of a reassignment that has ended; %s removes it.", o.Name, t.EndThrottleBy))
		}
	}
	if len(p.Steps) == 0 {
		return p, nil
	}
	if err := t.check(ctx, p); err != nil {
		return nil, err
	}
	if err := t.checkDeadLetters(ctx, p, declared); err != nil {
		return nil, err
	}
	t.markWeakerLevels(ctx, p)
	t.addDeadLetterLosses(ctx, p, declared)
	return p, t.addConsequences(ctx, p)
}

// phases returns the steps of each phase that has some.
func (p *Plan) phases() (all [][]*Step) {
	for i, s := range p.Steps {
		if i == 0 || s.phase != p.Steps[i-1].phase {
			all = append(all, nil)
		}
		all[len(all)-1] = append(all[len(all)-1], s)
	}
	return all
}

// Apply makes the steps of a plan, and returns when all nodes that answer show the result. It stops
// after the first request in which a step fails. done is called for each step that is made.
func (t *Target) Apply(ctx context.Context, p *Plan, done func()) error {
	s := sender{observer{t, p.observed, t.Cluster}, false}
	if err := t.awaitReassignments(ctx, slices.DeleteFunc(p.in(addReplicas, alterSettings, removeReplicas), func(step *Step) bool {
		// Other settings, such as a shorter retention on a full disk, must not wait.
		return step.Kind != manifest.Topic || step.phase == alterSettings && step.change(minInsyncReplicas) == nil
	})); err != nil {
		return err
	}
	for _, steps := range p.phases() {
		switch steps[0].phase {
		case deleteSubjects:
			sortDeletions(steps)
		case removeReplicas:
			if err := t.awaitPartitions(ctx, steps); err != nil {
				return err
			}
		default:
		}
		for _, batch := range batches(steps) {
			s.sendPatiently(ctx, batch)
			for _, step := range batch {
				step.Done = step.err == nil
				if step.Done {
					done()
				}
			}
			if err := failures(batch).Err(); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(p.Steps, func(s *Step) bool { return s.Needs == Lockout }) {
		return nil // the client may no longer see the result
	}
	if err := t.awaitNodes(ctx, p.changed()); err != nil {
		return fmt.Errorf("the changes are made, but %w", err)
	}
	return nil
}

// awaitPartitions waits until every node shows the topics of some steps as declared, but for their replicas. A reassignment is
// planned from any node's metadata, and would leave out a partition that this run or a killed one has added.
func (t *Target) awaitPartitions(ctx context.Context, steps []*Step) error {
	topics := manifest.Objects{}
	for _, s := range steps {
		topic := *s.want
		topic.Replicas = 0
		topics[s.Key] = &topic
	}
	if err := t.awaitNodes(ctx, topics); err != nil {
		return fmt.Errorf("replicas cannot be removed before the earlier steps are in force, and %w", err)
	}
	return nil
}

// sendPatiently sends a batch, and repeats the steps that a quota or a change of controller has refused.
func (s sender) sendPatiently(ctx context.Context, batch []*Step) {
	open, giveUp := batch, time.Now().Add(s.Timeout)
	_ = backoff.Until(ctx, func() bool { // the steps have the error
		s.send(ctx, open)
		open = slices.DeleteFunc(slices.Clone(open), func(step *Step) bool { return step.err == nil })
		return len(open) == 0 || slices.ContainsFunc(open, func(step *Step) bool {
			passes := errors.Is(step.err, kerr.ThrottlingQuotaExceeded) || kerr.IsRetriable(step.err) && time.Now().Before(giveUp)
			return !passes && !errors.Is(step.err, errNotSent)
		})
	})
}

// failures returns a problem for each step that has failed.
func failures(steps []*Step) (problems manifest.Problems) {
	for _, step := range steps {
		if step.err != nil && !errors.Is(step.err, errNotSent) {
			problems = append(problems, step.want.Problemf("%v", step.err))
		}
	}
	return problems
}

// changed returns the declared objects that have steps.
func (p *Plan) changed() manifest.Objects {
	changed := manifest.Objects{}
	for _, s := range p.Steps {
		changed[s.Key] = s.want
	}
	if len(p.ofKind(manifest.Subject)) > 0 {
		for _, s := range p.observed.subjects.ordered { // references need the others
			changed[s.want.Key] = s.want
		}
	}
	return changed
}

// awaitNodes waits until each node that answers shows some objects as declared. The next request may go to any of them.
func (t *Target) awaitNodes(ctx context.Context, changed manifest.Objects) error {
	nodes, err := t.Cluster.ListBrokers(ctx)
	if err != nil {
		return fmt.Errorf("the nodes cannot be listed to verify them: %w", err)
	}
	verified := false
	for _, node := range nodes {
		if err = t.ping(ctx, node.NodeID); err != nil {
			continue
		}
		if err := t.awaitNode(ctx, t.Cluster.Broker(node.NodeID), changed); err != nil {
			return fmt.Errorf("node %d does not show them: %w", node.NodeID, err)
		}
		verified = true
		maps.DeleteFunc(changed, func(key manifest.Key, _ *manifest.Object) bool { return key.Kind == manifest.Subject }) // one node has them
	}
	if !verified {
		return fmt.Errorf("no node answers to verify them: %w", cmp.Or[error](err, kerr.BrokerNotAvailable))
	}
	return nil
}

// awaitNode waits until a node's state needs no step, for as long as the node makes progress.
func (t *Target) awaitNode(ctx context.Context, node kmsg.Requestor, changed manifest.Objects) error {
	fewest, progressed := math.MaxInt, time.Now()
	return backoff.Do(ctx, func(error) bool { return time.Since(progressed) < lagTimeouts*t.Timeout }, func() error {
		observed, err := t.observe(ctx, node, changed)
		if err != nil {
			return err
		}
		left, err := compare(changed, observed, false)
		if err != nil || len(left.Steps) == 0 {
			return err
		}
		if len(left.Steps) < fewest {
			fewest, progressed = len(left.Steps), time.Now()
		}
		return fmt.Errorf("%s differs; the node lags, or something else changes it", left.Steps[0].Key)
	})
}
