package modeltest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
)

// topicsMax is the number of topic names.
const topicsMax = 2

// topic is the model of a topic. A topic that is created again under the same name gets a new one.
type topic struct {
	name       string
	id         [16]byte
	partitions []*partition
	settings   []*settings // all that may ever have been in force, in the order of their requests
	deleted    bool
	wasDeleted bool  // and may have been undeleted since
	replicated bool  // at its last deletion; see world.replicated
	deletedAt  int64 // the world's counter at its last deletion; 0: never
	tiered     bool  // one of its clusters has an object store
	validated  bool  // it checks its values against the registry
	restored   bool  // from the object store
	copied     bool  // the mirror had it at its last check
	fenced     bool  // at the former source
	ownHistory bool  // a reversal has left the standby its own retention and its older records
	covered    bool  // a checkpoint has had all of it, and its copy has not halted since
}

func topicName(number int) string { return fmt.Sprint("t", number) }

func (t *topic) grow(partitions int) {
	for len(t.partitions) < partitions {
		t.partitions = append(t.partitions, newPartition(t, int32(len(t.partitions))))
	}
}

// partitions returns the partitions of all existing topics.
func (w *world) partitions() []*partition {
	var all []*partition
	for _, t := range w.topics {
		if t != nil {
			all = append(all, t.partitions...)
		}
	}
	return all
}

// partition returns the partition that an operation names, or nil if there is no topic.
func (w *world) partition(a arguments) *partition {
	all := w.partitions()
	if len(all) == 0 {
		return nil
	}
	return all[a["partition"]%len(all)]
}

// changeTopic makes a change whose outcome the model has to know. If the request fails, it heals the cluster and
// returns the topic as all nodes then describe it, or nil if it does not exist.
func (w *world) changeTopic(name string, request func() error) (acknowledged bool, now *kmsg.MetadataResponseTopic) {
	if slices.ContainsFunc(w.topics[:], (*topic).changePending) { // a late change could hit a new topic of that name
		w.heal()
		w.resolveSettings()
	}
	err := request()
	w.tracef("    %s: %v", name, err)
	if err == nil {
		return true, nil
	}
	w.heal()
	time.Sleep(lateMax)
	return false, findTopic(w.awaitInSync(), name)
}

func (w *world) create(a arguments) bool {
	number := a["topic"] % topicsMax
	if w.topics[number] != nil {
		return false
	}
	if w.damaged && a["replicas"] == 1 { // see addPartition
		w.check(nil)
	}
	t := &topic{name: topicName(number), settings: []*settings{{args: a}}, tiered: w.cluster["tiered"] > 0, validated: w.validated()}
	asked := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1}
	for i := range a["partitions"] {
		asked.ReplicaAssignment = append(asked.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: w.replicas(a["node"]+i, a["replicas"])})
	}
	for name, value := range t.values(w.store != nil) {
		asked.Configs = append(asked.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	acknowledged, now := w.changeTopic(t.name, func() (err error) {
		t.id, err = w.createTopic(asked)
		return err
	})
	if now != nil {
		t.id = now.TopicID
	} else if !acknowledged {
		return false
	}
	t.grow(a["partitions"])
	w.topics[number], w.created = t, append(w.created, t)
	return true
}

func (w *world) createTopic(t kmsg.CreateTopicsRequestTopic) (id [16]byte, _ error) {
	resp, err := ask[*kmsg.CreateTopicsResponse](w, w.anyNode(), 7,
		&kmsg.CreateTopicsRequest{TimeoutMillis: 2 * requestTimeoutMillis, Topics: []kmsg.CreateTopicsRequestTopic{t}})
	if err != nil {
		return id, err
	}
	return resp.Topics[0].TopicID, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

// addPartition adds a partition to a topic. An only replica is not given to a node that has yet to report its damaged disk:
// the controller would then have to count that replica as lost, which takes an operator.
func (w *world) addPartition(a arguments) bool {
	t := w.topics[a["topic"]%topicsMax]
	if t == nil {
		return false
	}
	if w.damaged {
		if known := w.image().Topics.ByID(t.id); known == nil || len(known.Partitions[0].Replicas) == 1 {
			w.check(nil)
		}
	}
	count := len(t.partitions) + 1
	acknowledged, now := w.changeTopic(t.name, func() error {
		resp, err := ask[*kmsg.CreatePartitionsResponse](w, w.anyNode(), 3, &kmsg.CreatePartitionsRequest{
			TimeoutMillis: 2 * requestTimeoutMillis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: t.name, Count: int32(count)}},
		})
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	})
	if !acknowledged && (now == nil || len(now.Partitions) < count) {
		return false
	}
	t.grow(count)
	t.covered = false
	return true
}

// undeleteIt makes deleteTopic undelete the topic at once.
const undeleteIt = 1

func (w *world) deleteTopic(a arguments) bool {
	number := a["topic"] % topicsMax
	t := w.topics[number]
	if t == nil {
		return false
	}
	if w.store != nil && w.store.harmed { // a deleted topic is not repaired
		w.stabilize()
	}
	w.forgetBackup()
	t.replicated = w.replicated(t)
	if _, now := w.changeTopic(t.name, func() error { return w.deleteByID(t.id) }); now != nil {
		return false
	}
	t.deleted, t.wasDeleted, t.covered, t.deletedAt = true, true, false, int64(w.nextNumber())
	w.topics[number], w.deleted[number], w.calm = nil, t, false
	w.share.topicDeleted(t)
	for _, p := range w.producers {
		p.topicDeleted(t)
	}
	for _, g := range w.groups {
		g.topicDeleted(t, false)
	}
	if a["then"] == undeleteIt {
		w.undelete(a)
	}
	return true
}

func (w *world) deleteByID(id [16]byte) error {
	resp, err := ask[*kmsg.DeleteTopicsResponse](w, w.anyNode(), 6,
		&kmsg.DeleteTopicsRequest{TimeoutMillis: 2 * requestTimeoutMillis, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func (w *world) undelete(a arguments) bool {
	number := a["topic"] % topicsMax
	t := w.deleted[number]
	if t == nil || w.topics[number] != nil {
		return false
	}
	acknowledged, now := w.changeTopic(t.name, func() error {
		_, err := w.createTopic(kmsg.CreateTopicsRequestTopic{
			Topic:   t.name,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: extension.UndeleteSetting, Value: new(model.UUID(t.id).String())}},
		})
		return err
	})
	if !acknowledged && now == nil {
		return false
	}
	t.deleted, w.topics[number], w.deleted[number], w.calm, w.undeleted = false, t, nil, false, true
	for _, p := range t.partitions {
		p.since = time.Now()
	}
	return true
}

// checkTopics compares the cluster's topics with the model's.
func (w *world) checkTopics(all []kmsg.MetadataResponseTopic) {
	for number, t := range w.topics {
		name := topicName(number)
		switch found := findTopic(all, name); {
		case t == nil && found != nil:
			w.fail(kindTopic, "%s exists, and was deleted or never created", name)
		case t != nil && (found == nil || found.TopicID != t.id || len(found.Partitions) != len(t.partitions)):
			w.fail(kindTopic, "%s should have the id %x and %d partitions, and is %+v", name, t.id, len(t.partitions), found)
		}
	}
}

func findTopic(all []kmsg.MetadataResponseTopic, name string) *kmsg.MetadataResponseTopic {
	i := slices.IndexFunc(all, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == name })
	if i < 0 {
		return nil
	}
	return &all[i]
}

var errTopicDeleted = errors.New("the topic is deleted")
