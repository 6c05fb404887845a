package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// This file checks the preconditions of a restore: all nodes of the target cluster are up, and the cluster holds no
// user data. It also deletes the empty topics whose names conflict with topics in the restore point.

// startupWait is how long a restore waits for newly started nodes to register, and for partitions to get leaders.
const startupWait = 15 * time.Second

// awaitNodes waits until all nodes are up, and returns the current image. With a node missing, the restored topics
// could get too few replicas.
func (s *Service) awaitNodes(ctx context.Context) (*meta.Image, error) {
	ctx, cancel := context.WithTimeout(ctx, startupWait)
	defer cancel()
	if _, err := s.Relay.Newest(ctx); err != nil {
		return nil, fmt.Errorf("the cluster has no active controller: start its nodes (%w)", err)
	}
	if image, err := s.Relay.AwaitImage(ctx, func(i *meta.Image) bool { return len(s.nodesDown(i)) == 0 }); err == nil {
		return image, nil
	}
	return nil, fmt.Errorf("the nodes %v are not up: start them, or remove them from the cluster", s.nodesDown(s.Relay.Image()))
}

// nodesDown returns the voters that have not registered as brokers, and the brokers that are fenced or leaving.
func (s *Service) nodesDown(image *meta.Image) []model.NodeID {
	down := slices.DeleteFunc(slices.Clone(s.Voters()), func(n model.NodeID) bool { return image.Brokers.ByID(n) != nil })
	for _, b := range image.Brokers.Sorted() {
		if b.Fenced || b.Leaving {
			down = append(down, b.ID)
		}
	}
	return down
}

// checkEmpty returns an error if this cluster holds user data. Otherwise it returns the existing topics whose names
// conflict with topics in the restore point, and which the restore therefore has to delete.
//
// Clients may connect before the restore, and the side effects of that are not user data: auto-created empty topics,
// audit events, and group and transaction state, which can only refer to empty topics. Registered schemas are user
// data.
//
// For example, the point has the topic "orders", and a consumer has auto-created "orders" here. If every partition's
// log start equals its end, the topic is returned as conflicting. If a partition has the offsets [0, 5), the check
// fails.
func (s *Service) checkEmpty(ctx context.Context, p *point.Point) (conflicting []*meta.Topic, _ error) {
	image := s.Relay.Image()
	conflicts := make(map[model.TopicID]bool)
	for t := range p.Image.Topics.All() {
		existing := image.Topics.Colliding(s.restoredName(t))
		alreadyRestored := image.Holds(t.ID)
		if existing != nil && !alreadyRestored && !conflicts[existing.ID] {
			conflicts[existing.ID] = true
			conflicting = append(conflicting, existing)
		}
	}

	// When an interrupted restore is resumed, the topics that it has restored have records. Then only the
	// conflicting topics have to be empty.
	resuming := len(image.Bucket.Sources) > 0
	mustBeEmpty := slices.DeleteFunc(image.Topics.Sorted(), func(t *meta.Topic) bool {
		coordinatorState := t.Internal && !t.HoldsSchemas()
		auditLog := s.AuditsToTopic && t.Name == controller.AuditTopic
		keptOnResume := resuming && !conflicts[t.ID]
		return coordinatorState || auditLog || keptOnResume
	})

	ctx, cancel := context.WithTimeout(ctx, startupWait)
	defer cancel()
	var nonEmpty, unknown []string
	// Retry until a record is found, or all leaders have responded.
	s.Relay.Retry(ctx, func(image *meta.Image) bool {
		nonEmpty, unknown = s.findNonEmpty(ctx, image, mustBeEmpty)
		return len(nonEmpty) > 0 || len(unknown) == 0
	})
	switch {
	case len(nonEmpty) > 0:
		return nil, fmt.Errorf("this cluster is not empty, since these topics have records: %s. If it is the right cluster, "+
			"stop the clients that write to them, and delete the topics", abbreviate(nonEmpty))
	case len(unknown) > 0:
		return nil, fmt.Errorf("this cluster may not be empty, since these topics have partitions without a leader: %s",
			abbreviate(unknown))
	}
	return conflicting, nil
}

// findNonEmpty asks the partition leaders for their start and end offsets. It returns the names of the topics that have
// records, and of the topics for which a leader has not responded. Topics that are no longer in the image are skipped.
func (s *Service) findNonEmpty(ctx context.Context, image *meta.Image, topics []*meta.Topic) (nonEmpty, unknown []string) {
	var positions []relay.Position
	var names []string
	for id, t := range partitionsOf(topics) {
		if image.Topics.ByID(t.ID) != nil {
			positions = append(positions, relay.Position{Target: relay.TargetIn(image, t.ID, id.partition), Offset: model.NoOffset})
			names = append(names, t.Name)
		}
	}
	for i, b := range s.Relay.Bounds(ctx, positions) {
		if b.End == model.NoOffset {
			unknown = append(unknown, names[i])
		} else if b.End > b.Start {
			nonEmpty = append(nonEmpty, names[i])
		}
	}
	return slices.Compact(nonEmpty), slices.Compact(unknown)
}

// deleteConflictingTopics checks again that the cluster is empty, and deletes the topics whose names conflict with the
// restore point. If a record arrives between the check and the deletion, it stays recoverable for
// delete.topic.grace.ms.
func (s *Service) deleteConflictingTopics(ctx context.Context, p *point.Point) error {
	conflicting, err := s.checkEmpty(ctx, p)
	if err != nil || len(conflicting) == 0 {
		return err
	}
	var command controller.DeleteTopics
	for _, t := range conflicting {
		command.Topics = append(command.Topics, controller.DeleteTopic{ID: t.ID})
	}
	_, err = s.Submit(ctx, command)
	return err
}

// checkContent rejects a restore point with invalid topics or folder names. The checksum is not enough: anyone who can
// write to the store can forge it, and these names become paths.
func checkContent(p *point.Point) error {
	for t := range p.Image.Topics.All() {
		if !controller.ValidTopicName(t.Name) || len(t.Partitions) == 0 {
			return fmt.Errorf("%s is not valid: it has a topic %.100q with %d partitions", p.Key, t.Name, len(t.Partitions))
		}
	}
	for _, source := range p.Image.Bucket.Sources {
		if !isFolder(source.ID) || source.ID == p.Folder {
			return fmt.Errorf("%s is not valid: it refers to a folder %.100q", p.Key, source.ID)
		}
	}
	return nil
}

// isFolder reports whether name is a valid key with a single path element.
func isFolder(name string) bool { return objstore.CheckKey(name) == nil && folderOf(name) == name }

// checkNotOwn rejects a restore whose sources include this cluster's own folder. The sweep of that folder decides by
// metadata from before the restore, and would delete objects that the restored topics need.
func checkNotOwn(sources []meta.BucketSource, own string) error {
	if slices.ContainsFunc(sources, func(s meta.BucketSource) bool { return s.ID == own }) {
		return fmt.Errorf("the cluster of folder %s was restored from this one: restore it into nodes with empty directories",
			sources[0].ID)
	}
	return nil
}

// checkPolicies refuses a restore that would violate a policy of this cluster.
// The point's own policies do not count, since its topics may be older than they are.
func (p *plan) checkPolicies(cluster *meta.Image) error {
	own := p.image.Configs.TopicPolicies()
	check := controller.NewPolicyCheck(cluster, meta.ClusterSettings{})
	check.Ignores = func(here topicpolicy.Policy) bool { return maps.Equal(here.Rules(), own.ByPrefix(here.Prefix).Rules()) }
	check.Defaults = p.defaults.layers
	for _, t := range p.topics {
		values, _ := p.defaults.settingsOf(t.source)
		if err := check.Create(t.name, t.partitions, values); err != nil && !topicpolicy.Exempt(t.source.Name) {
			return wire.Errorf(kerr.PolicyViolation, "%s Or leave the topic out with --without-topic.", err.Message)
		}
		check.Add(t.name, len(t.partitions))
	}
	return nil
}
