package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func schemasConfigs() map[string]*string {
	return map[string]*string{
		"cleanup.policy": new("compact"), "compression.type": new("uncompressed"), "unclean.leader.election.enable": new("false"),
	}
}

func schemasTopic(partitions int32) CreateTopic {
	t := topicOf(meta.SchemasTopic, partitions, 1)
	t.Configs = schemasConfigs()
	return t
}

func TestAnEarlierTopicOfSchemasStaysTheUsers(t *testing.T) {
	c := olderCluster(t, 1)
	id := model.TopicID{1}
	c.store(&meta.TopicRecord{ID: id, Name: meta.SchemasTopic},
		&meta.PartitionRecord{Topic: id, Replicas: []model.NodeID{0}, ISR: []model.NodeID{0}},
		&meta.VersionRecord{Version: meta.Required})
	if c.image.Topics.ByName(meta.SchemasTopic).HoldsSchemas() {
		t.Error("it is the registry's")
	}
	if err := c.alter(meta.Resource{Type: meta.TopicResource, Name: meta.SchemasTopic}, set("cleanup.policy", "delete")); err != nil {
		t.Error(err)
	}
}

func TestTheTopicOfSchemasKeepsItsRecords(t *testing.T) {
	c, topic := newCluster(t, 1), meta.Resource{Type: meta.TopicResource, Name: meta.SchemasTopic}
	for _, asked := range []CreateTopic{topicOf(meta.SchemasTopic, 1, 1), schemasTopic(2)} {
		fails(t, c.create(asked)[0].Err, kerr.PolicyViolation, "the schema registry's")
	}
	c.create(schemasTopic(1))
	if !c.image.Topics.ByName(meta.SchemasTopic).HoldsSchemas() {
		t.Fatal("it is not the registry's")
	}
	fails(t, c.alter(topic, set("cleanup.policy", "compact,delete")), kerr.PolicyViolation, "cleanup.policy=compact")
	fails(t, c.alter(topic, set("unclean.leader.election.enable", "true")), kerr.PolicyViolation, "cleanup.policy=compact")
	fails(t, c.replace(topic), kerr.PolicyViolation, "cleanup.policy=compact")
	if err := c.alter(topic, set("min.insync.replicas", "1")); err != nil {
		t.Error(err)
	}
}

func TestAnUndeletedTopicOfSchemasReplacesNoOther(t *testing.T) {
	c := softDeletingCluster(t)
	undelete := c.deleted(meta.SchemasTopic, schemasConfigs())
	c.create(schemasTopic(1))
	c.wantRefused(undelete, kerr.TopicAlreadyExists, "same ids")
}
