package plan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

const (
	// changesMax bounds the partitions, settings or ACLs of one request. Brokers take 10,000 changes of the metadata.
	changesMax = 5000
	// defaultPartitionsMax is what a topic with the cluster's num.partitions counts as.
	defaultPartitionsMax = 100
)

var (
	errNoAnswer = errors.New("the cluster has not answered for it")
	errNotSent  = errors.New("an earlier step has failed")
)

// sender sends steps, or only has the cluster validate them. It leaves each step's result in its err.
type sender struct {
	observer
	validate bool
}

// send sends the steps of one phase, in as few requests as possible.
func (s sender) send(ctx context.Context, steps []*Step) {
	for _, step := range steps {
		step.err = errNoAnswer
	}
	var err error
	switch p := steps[0].phase; {
	case p == createTopics:
		err = s.createTopics(ctx, steps)
	case p == addPartitions:
		err = s.addPartitions(ctx, steps)
	case p == addReplicas || p == removeReplicas:
		err = s.setReplicas(ctx, steps)
	case resourceTypes[steps[0].Kind] != 0 && p != deleteTopics:
		err = s.alterSettings(ctx, steps)
	case p == deleteTopics && !s.validate:
		err = s.deleteTopics(ctx, steps)
	case steps[0].Kind == manifest.ACLs && !s.validate:
		err = s.alterACLs(ctx, steps)
	default:
		for i, step := range steps {
			step.err = errNotSent
			if s.validate || i == 0 || steps[i-1].err == nil {
				step.err = s.sendOne(ctx, step)
			}
		}
	}
	for i := 0; i < len(steps) && err != nil; i++ {
		steps[i].err = err
	}
}

func (s sender) sendOne(ctx context.Context, step *Step) error {
	switch {
	case step.Kind == manifest.Quota:
		return s.alterQuotas(ctx, step)
	case step.phase == registerSchemas && s.validate:
		return s.checkSchema(ctx, step)
	case s.validate: // the protocol has no way
		return nil
	case step.phase == registerSchemas:
		return s.register(ctx, step)
	case step.phase == deleteSubjects:
		return s.deleteSubject(ctx, step)
	case step.phase == revokeTokens:
		return s.revokeTokens(ctx, step)
	case step.phase == setPasswords:
		return s.setPassword(ctx, step)
	default:
		return s.deleteCredentials(ctx, step)
	}
}

// mechanisms returns the mechanisms that a user's step is about.
func (s *Step) mechanisms() (all []kadm.ScramMechanism) {
	for _, c := range s.Changes {
		mechanism, _ := access.Mechanism(*cmp.Or(c.To, c.From)) // files and clusters have no others
		all = append(all, mechanism)
	}
	return all
}

func (s sender) setPassword(ctx context.Context, step *Step) error {
	user, err := access.FindUser(ctx, s.Cluster, step.Name)
	if err != nil {
		return err
	}
	password, err := s.Password(step.want)
	if err != nil {
		return err
	}
	mechanisms := step.mechanisms()
	user.CredInfos = slices.DeleteFunc(user.CredInfos, func(c kadm.CredInfo) bool { return !slices.Contains(mechanisms, c.Mechanism) })
	user.CredInfos = access.CredentialsAfter(user.CredInfos, mechanisms, 0)
	return access.SetPassword(ctx, s.Cluster, user, password)
}

func (s sender) deleteCredentials(ctx context.Context, step *Step) error {
	for _, mechanism := range step.mechanisms() {
		user := kadm.DescribedUserSCRAM{User: step.Name, CredInfos: []kadm.CredInfo{{Mechanism: mechanism}}}
		if err := access.DeleteUser(ctx, s.Cluster, user); err != nil && !errors.Is(err, kerr.ResourceNotFound) {
			return err
		}
	}
	return nil
}

// batches splits the steps of a phase into those of single requests.
func batches(steps []*Step) (all [][]*Step) {
	room := 0
	for i, s := range steps {
		size := 1 + len(s.Changes) + len(s.bindings)
		if s.phase == createTopics || s.phase == addPartitions {
			size += int(cmp.Or(s.want.Partitions, defaultPartitionsMax) - s.have.Partitions)
		} else if s.phase == deleteTopics {
			size += int(s.have.Partitions)
		}
		if s.phase == addGrants { // alterACLs orders and splits all of them
			size = 0
		}
		// A topic and a group may have the same name, and one reassignment has one replication factor.
		room -= size
		if i == 0 || room < 0 || s.Kind != steps[i-1].Kind ||
			(s.phase == addReplicas || s.phase == removeReplicas) && s.want.Replicas != steps[i-1].want.Replicas {
			all, room = append(all, nil), changesMax-size
		}
		all[len(all)-1] = append(all[len(all)-1], s)
	}
	return all
}

// results returns a function that records the cluster's answer for the step of a name.
func results(steps []*Step) func(name string, code int16, message *string) {
	byName := map[string]*Step{}
	for _, s := range steps {
		byName[s.Name] = s
	}
	return func(name string, code int16, message *string) {
		if s := byName[name]; s != nil {
			s.err = client.ResponseError(code, message)
		}
	}
}

func (s sender) timeoutMillis() int32 { return int32(min(s.Timeout, time.Hour).Milliseconds()) }

func (s sender) createTopics(ctx context.Context, steps []*Step) error {
	request := kmsg.CreateTopicsRequest{TimeoutMillis: s.timeoutMillis(), ValidateOnly: s.validate}
	for _, step := range steps {
		t := kmsg.CreateTopicsRequestTopic{
			Topic: step.Name, NumPartitions: cmp.Or(step.want.Partitions, -1), ReplicationFactor: cmp.Or(step.want.Replicas, -1),
		}
		for _, c := range differences(manifest.Topic, nil, step.want.Settings) {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.Name, Value: c.To})
		}
		request.Topics = append(request.Topics, t)
	}
	response, err := request.RequestWith(ctx, s.Cluster)
	if err != nil {
		return err
	}
	record := results(steps)
	for _, t := range response.Topics {
		if t.ErrorCode == kerr.TopicAlreadyExists.Code { // by a repeated request, or by a killed run; Apply compares it at the end
			t.ErrorCode = 0
		}
		record(t.Topic, t.ErrorCode, t.ErrorMessage)
	}
	return nil
}

func (s sender) addPartitions(ctx context.Context, steps []*Step) error {
	request := kmsg.CreatePartitionsRequest{TimeoutMillis: s.timeoutMillis(), ValidateOnly: s.validate}
	for _, step := range steps {
		request.Topics = append(request.Topics, kmsg.CreatePartitionsRequestTopic{Topic: step.Name, Count: step.want.Partitions})
	}
	response, err := request.RequestWith(ctx, s.Cluster)
	if err != nil {
		return err
	}
	record := results(steps)
	for _, t := range response.Topics {
		if t.ErrorCode == kerr.InvalidPartitions.Code { // it has them by now, as in createTopics
			t.ErrorCode = 0
		}
		record(t.Topic, t.ErrorCode, t.ErrorMessage)
	}
	return nil
}

// deleteTopics deletes topics by their ids, so that it spares one that was created again since the plan.
func (s sender) deleteTopics(ctx context.Context, steps []*Step) error {
	request, names := kmsg.DeleteTopicsRequest{TimeoutMillis: s.timeoutMillis()}, map[[16]byte]string{}
	for _, step := range steps {
		id := s.topics[step.Name].TopicID
		names[id] = step.Name
		request.TopicNames = append(request.TopicNames, step.Name) // for versions without ids
		request.Topics = append(request.Topics, kmsg.DeleteTopicsRequestTopic{TopicID: id})
	}
	response, err := request.RequestWith(ctx, s.Cluster)
	if err != nil {
		return err
	}
	record := results(steps)
	for _, t := range response.Topics {
		if t.ErrorCode == kerr.UnknownTopicID.Code || t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			t.ErrorCode = 0
		}
		record(*cmp.Or(t.Topic, new(names[t.TopicID])), t.ErrorCode, t.ErrorMessage)
	}
	return nil
}

func (s sender) alterSettings(ctx context.Context, steps []*Step) error {
	request := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: s.validate}
	for _, step := range steps {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: resourceTypes[step.Kind], ResourceName: step.Name}
		for _, c := range step.Changes {
			config := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c.Name, Value: c.To, Op: kmsg.IncrementalAlterConfigOpSet}
			if step.Kind == manifest.Group {
				config.Name, config.Value = *cmp.Or(c.To, c.From), new(extension.MemberValue)
			}
			if c.To == nil {
				config.Op, config.Value = kmsg.IncrementalAlterConfigOpDelete, nil
			}
			resource.Configs = append(resource.Configs, config)
		}
		request.Resources = append(request.Resources, resource)
	}
	response, err := request.RequestWith(ctx, s.Cluster)
	if err != nil {
		return err
	}
	record := results(steps)
	for _, r := range response.Resources {
		record(r.ResourceName, r.ErrorCode, r.ErrorMessage)
	}
	return nil
}

// setReplicas reassigns topics that get the same replication factor, and waits for that.
func (s sender) setReplicas(ctx context.Context, steps []*Step) error {
	o := rebalance.Options{
		Cluster: s.Cluster, Resize: true, ReplicationFactor: int(steps[0].want.Replicas), DryRun: s.validate,
		BytesPerSecond: s.Throttle, Out: io.Discard, EndThrottleBy: s.EndThrottleBy,
	}
	for _, step := range steps {
		step.err = nil
		if s.validate && s.topics[step.Name].moving {
			step.Note("It waits for the reassignments that are running.")
		} else {
			o.Topics = append(o.Topics, step.Name)
		}
	}
	if len(o.Topics) == 0 {
		return nil
	}
	for {
		err := rebalance.Run(ctx, o)
		if !errors.Is(err, kerr.ReassignmentInProgress) {
			return err
		}
		// It has begun since the topic was read, as the last request of a killed run may.
		if s.validate {
			return nil
		}
		if err := s.awaitReassignments(ctx, steps); err != nil {
			return err
		}
	}
}

// awaitReassignments waits until the topics of some steps have none. A killed run may have left them.
func (t *Target) awaitReassignments(ctx context.Context, steps []*Step) (err error) {
	waitErr := retry.Backoff{Min: 50 * time.Millisecond, Max: time.Second}.Until(ctx, func() bool {
		var moving map[string]map[int32]int
		moving, err = t.reassignmentTargets(ctx)
		return !slices.ContainsFunc(steps, func(s *Step) bool { return len(moving[s.Name]) > 0 })
	})
	return cmp.Or(waitErr, err)
}

func (s sender) alterQuotas(ctx context.Context, step *Step) error {
	set, remove := access.QuotaChange{ValidateOnly: s.validate}, access.QuotaChange{ValidateOnly: s.validate, Remove: true}
	for _, c := range step.Changes {
		q := access.Quota{Entity: step.want.Entity, Name: c.Name}
		if c.To == nil {
			remove.Quotas = append(remove.Quotas, q)
		} else {
			q.Value, _ = strconv.ParseFloat(*c.To, 64) // package manifest has checked it
			set.Quotas = append(set.Quotas, q)
		}
	}
	for _, change := range []access.QuotaChange{set, remove} {
		if len(change.Quotas) > 0 {
			if err := change.Send(ctx, s.Cluster); err != nil {
				return err
			}
		}
	}
	return nil
}

// alterACLs adds or removes ACLs. Those on the cluster go last and together, since they decide whether the client may go on.
func (s sender) alterACLs(ctx context.Context, steps []*Step) error {
	var onCluster, others []access.Binding
	for _, step := range steps {
		step.err = nil
		for _, b := range step.bindings {
			if b.Type == kmsg.ACLResourceTypeCluster {
				onCluster = append(onCluster, b)
			} else {
				others = append(others, b)
			}
		}
	}
	alter, size := access.CreateACLs, changesMax
	if steps[0].phase >= removeGrants {
		alter, size = access.DeleteACLs, changesMax/5 // the answer repeats each, within 2 MiB
	}
	for _, some := range slices.Concat(slices.Collect(slices.Chunk(others, size)), slices.Collect(slices.Chunk(onCluster, size))) {
		if _, err := alter(ctx, s.Cluster, some); err != nil {
			return fmt.Errorf("these or other ACLs of the plan: %w", err)
		}
	}
	return nil
}
