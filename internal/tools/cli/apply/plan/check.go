package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

const minInsyncReplicas = "min.insync.replicas"

// check finds the steps that would fail, so that none is made before them.
func (t *Target) check(ctx context.Context, p *Plan) error {
	for _, check := range []func(context.Context, *Plan) (manifest.Problems, error){
		t.checkRights, t.checkMirrors, t.validate, t.checkPolicies,
	} {
		if problems, err := check(ctx, p); err != nil {
			return err
		} else if len(problems) > 0 {
			return problems.Err()
		}
	}
	return t.checkLockout(ctx, p)
}

// validate has the cluster validate the steps for which it offers that.
func (t *Target) validate(ctx context.Context, p *Plan) (problems manifest.Problems, _ error) {
	s, policiesChange := sender{observer{t, p.observed, t.Cluster}, true}, len(p.in(alterPolicies)) > 0
	for _, steps := range p.phases() {
		for _, batch := range batches(steps) {
			s.sendPatiently(ctx, batch)
		}
	}
	for _, step := range p.Steps {
		byOldPolicy := policiesChange && errors.Is(step.err, kerr.PolicyViolation) && strings.Contains(step.err.Error(), "violates the policy for")
		least, _ := strconv.Atoi(strings.TrimSpace(step.want.Settings[minInsyncReplicas])) // 0 unless it is set
		if step.err != nil && !byOldPolicy && !p.awaitsDeadLetterTopic(step) {
			problems = append(problems, step.want.Problemf("%v", step.err))
		} else if step.phase == removeReplicas && least > int(step.want.Replicas) {
			problems = append(problems, step.want.Problemf("%s is %d, which %d replicas cannot meet", minInsyncReplicas, least, step.want.Replicas))
		}
	}
	return problems, ctx.Err()
}

// checkRights checks the permissions for the steps that cannot be validated.
func (t *Target) checkRights(ctx context.Context, p *Plan) (problems manifest.Problems, _ error) {
	onCluster := append(p.ofKind(manifest.ACLs, manifest.User), p.in(addReplicas, removeReplicas)...)
	deletions := p.in(deleteTopics)
	if len(onCluster)+len(deletions) == 0 {
		return nil, nil
	}
	cluster, err := (&kmsg.DescribeClusterRequest{EndpointType: 1, IncludeClusterAuthorizedOperations: true}).RequestWith(ctx, t.Cluster)
	if err != nil {
		return nil, fmt.Errorf("ask for this user's permissions: %w", err)
	}
	if len(onCluster) > 0 && !allows(cluster.ClusterAuthorizedOperations, kmsg.ACLOperationAlter) {
		problems = append(problems, onCluster[0].want.Problemf("this change needs the permission ALTER on the cluster"))
	}
	if len(deletions) == 0 || allows(cluster.ClusterAuthorizedOperations, kmsg.ACLOperationDelete) {
		return problems, nil
	}
	request, record := kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}, results(deletions)
	for _, s := range deletions {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &s.Name})
	}
	response, err := request.RequestWith(ctx, t.Cluster)
	if err != nil {
		return nil, fmt.Errorf("ask for this user's permissions: %w", err)
	}
	for _, topic := range response.Topics {
		if topic.Topic != nil && !allows(topic.AuthorizedOperations, kmsg.ACLOperationDelete) {
			record(*topic.Topic, kerr.TopicAuthorizationFailed.Code, new("this change needs the permission DELETE on it"))
		}
	}
	return append(problems, failures(deletions)...), nil
}

// allows reports whether a set of authorized operations has one, or is not known.
func allows(operations int32, operation kmsg.ACLOperation) bool {
	return operations == math.MinInt32 || operations&(1<<operation) != 0
}

// checkMirrors refuses to change what a mirror copies, since each would undo the other's changes.
func (t *Target) checkMirrors(ctx context.Context, p *Plan) (problems manifest.Problems, _ error) {
	all, err := mirrors.Client{Cluster: t.Cluster}.List(ctx, mirrorjob.Status{Brief: true})
	if errors.Is(err, mirrors.ErrUnsupported) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil // the cluster itself refuses to change a mirrored topic
	}
	for _, m := range all {
		copied := map[string]bool{}
		for _, topic := range m.Topics {
			if topic.Phase != model.MirrorPromoted.String() {
				copied[topic.Name] = true
			}
		}
		onCopy := func(b access.Binding) bool { return b.Type == kmsg.ACLResourceTypeTopic && copied[b.Name] }
		for _, s := range p.Steps {
			removesACLs := s.Kind == manifest.ACLs && s.phase >= removeGrants && !m.Spec.NoACLs
			switch {
			case s.Kind == manifest.Topic && copied[s.Name], s.Kind == manifest.Subject && m.Schemas != nil && !t.ExternalRegistry,
				removesACLs && slices.ContainsFunc(s.bindings, onCopy):
				problems = append(problems, s.want.Problemf("the mirror %s manages what this would change; change it at the source, or leave it out",
					m.Name))
			case len(copied) > 0 && (removesACLs || s.Kind == manifest.Quota && !m.Spec.NoQuotas):
				s.Warn(fmt.Sprintf("If the mirror %s has copied these from its source, it may copy them again.", m.Name))
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("list the mirrors: %w", err)
	}
	return problems, nil
}

// checkPolicies checks the topics against the policies as the plan leaves them. The cluster cannot validate by policies that
// it does not have yet, nor a reassignment, nor a sum over several requests.
func (t *Target) checkPolicies(ctx context.Context, p *Plan) (problems manifest.Problems, _ error) {
	steps := p.in(createTopics, addReplicas, alterSettings, addPartitions, removeReplicas)
	if len(steps) == 0 {
		return nil, nil
	}
	policies := t.observer(t.Cluster)
	if err := policies.read(ctx, manifest.Policy, nil); errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil // this user has changed none, and the cluster has validated most
	} else if err != nil {
		return nil, err
	}
	for _, s := range p.in(alterPolicies) {
		policies.objects[s.Key] = s.want
	}
	if len(policies.objects) == 0 {
		return nil, nil
	}
	defaults, err := t.defaults(ctx)
	if err != nil {
		return nil, err
	}
	existing, err := t.Cluster.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	validated := len(p.in(alterPolicies)) == 0
	for _, o := range policies.objects.Of() {
		policy, _ := topicpolicy.Parse(o.Name, o.Settings) // a rule of a later release is left to the cluster
		used := 0
		for name, topic := range existing.Topics {
			if policy.Matches(name) {
				used += len(topic.Partitions)
			}
		}
		for _, s := range steps {
			if s.Kind != manifest.Topic || !policy.Matches(s.Name) {
				continue
			}
			before, topic := policyTopic(s.have, s.have, defaults), policyTopic(s.want, s.have, defaults)
			var violations []topicpolicy.Violation
			if !validated || s.phase == addReplicas || s.phase == removeReplicas {
				violations = policy.Check(before, *topic)
			}
			if s.phase == createTopics || s.phase == addPartitions {
				more := topic.Partitions - int(s.have.Partitions)
				violations, used = append(violations, policy.CheckTotal(s.Name, used, more)...), used+more
			}
			for _, v := range violations {
				problems = append(problems, s.want.Problemf("%s", v))
			}
		}
	}
	return problems, nil
}

// anyNode returns a node that answers. One that has just failed is still listed.
func (t *Target) anyNode(ctx context.Context) (int32, error) {
	nodes, err := t.Cluster.ListBrokers(ctx)
	for _, node := range nodes {
		if err = t.ping(ctx, node.NodeID); err == nil {
			return node.NodeID, nil
		}
	}
	return 0, fmt.Errorf("no node answers: %w", cmp.Or[error](err, kerr.BrokerNotAvailable))
}

func (t *Target) ping(ctx context.Context, node int32) error {
	_, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, t.Cluster.Broker(node))
	return err
}

// defaults returns the settings that topics inherit.
func (t *Target) defaults(ctx context.Context) (settings.Layers, error) {
	node, err := t.anyNode(ctx)
	if err != nil {
		return settings.Layers{}, err
	}
	response, err := (&kmsg.DescribeConfigsRequest{IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(node)},
	}}).RequestWith(ctx, t.Cluster)
	if err == nil && len(response.Resources) == 1 {
		r := response.Resources[0]
		if err = client.ResponseError(r.ErrorCode, r.ErrorMessage); err == nil {
			return layers(r.Configs, nil, 0), nil
		}
	}
	return settings.Layers{}, fmt.Errorf("read the cluster's defaults: %w", err)
}

// policyTopic returns a topic as a policy sees it, or nil for one that does not exist.
func policyTopic(o, have *manifest.Object, l settings.Layers) *topicpolicy.Topic {
	if o.Absent {
		return nil
	}
	size := func(declared, observed int, setting string) int {
		if declared > 0 {
			return declared
		}
		if s, _ := l.BrokerSetting(setting); observed == 0 {
			observed, _ = strconv.Atoi(s.Value)
		}
		return observed
	}
	l.Topic, l.ReplicationFactor = o.Settings, size(int(o.Replicas), int(have.Replicas), "default.replication.factor")
	return &topicpolicy.Topic{
		Name: o.Name, Partitions: size(int(o.Partitions), int(have.Partitions), "num.partitions"), ReplicationFactor: l.ReplicationFactor,
		Setting: func(name string) (string, bool) {
			s, ok := l.TopicSetting(name)
			return s.Value, ok && !s.IsNull
		},
	}
}
