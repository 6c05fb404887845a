package kraft

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// noLeaderChange is the leader in a PartitionChangeRecord that leaves the leader unchanged.
const noLeaderChange model.NodeID = -2

func (s *state) addTopic(d *decoder) error {
	name := d.text()
	id := model.TopicID(d.Uuid())
	if !controller.ValidTopicName(name) || id == (model.TopicID{}) || s.topics[id] != nil {
		return damaged("topic %.300q has an invalid name, or a missing or duplicate id", name)
	}
	s.topics[id] = &topic{name: name, partitions: make(map[int32]*Partition)}
	return nil
}

// readTopic reads a topic id, and looks the topic up.
func (s *state) readTopic(d *decoder) (model.TopicID, *topic, error) {
	id := model.TopicID(d.Uuid())
	if t := s.topics[id]; t != nil {
		return id, t, nil
	}
	return id, nil, damaged("a record refers to topic id %s, which does not exist", id)
}

func (s *state) removeTopic(d *decoder) error {
	id, t, err := s.readTopic(d)
	if err != nil {
		return err
	}
	delete(s.topics, id)
	delete(s.settings, meta.Resource{Type: meta.TopicResource, Name: t.name})
	return nil
}

func (s *state) addPartition(d *decoder) error {
	index := d.Int32()
	_, t, err := s.readTopic(d)
	if err != nil {
		return err
	}
	p := new(Partition)
	for _, list := range [...]*[]model.NodeID{&p.Replicas, &p.ISR, &p.Removing, &p.Adding} {
		d.nodes(list)
	}
	p.Leader = d.node()
	p.LeaderEpoch = model.LeaderEpoch(d.Int32())
	p.PartitionEpoch = model.PartitionEpoch(d.Int32())
	if d.version >= 1 {
		d.array(func() { d.Uuid() }) // the replicas' directories
	}
	d.tags(func(tag uint32, field *decoder) {
		switch tag {
		case 1:
			field.nodes(&p.ELR)
		case 2:
			field.nodes(&p.LastKnownELR)
		}
	})
	t.partitions[index] = p
	s.indexELR(t, p)
	return nil
}

// changePartition applies a PartitionChangeRecord, as Kafka's PartitionRegistration.merge does. The record contains no
// epochs. Every change raises the partition epoch, and naming a leader, even the same one, raises the leader epoch.
func (s *state) changePartition(d *decoder) error {
	index := d.Int32()
	_, t, err := s.readTopic(d)
	if err != nil {
		return err
	}
	p := t.partitions[index]
	if p == nil {
		return damaged("a record changes %s-%d, which does not exist", t.name, index)
	}
	const leaderTag = 1
	byTag := [...]*[]model.NodeID{0: &p.ISR, 2: &p.Replicas, 3: &p.Removing, 4: &p.Adding, 6: &p.ELR, 7: &p.LastKnownELR}
	leader := noLeaderChange
	d.tags(func(tag uint32, field *decoder) {
		if tag == leaderTag {
			leader = field.node()
		} else if tag < uint32(len(byTag)) && byTag[tag] != nil {
			field.nodes(byTag[tag])
		}
	})
	if leader != noLeaderChange {
		p.Leader = leader
		p.LeaderEpoch++
	}
	p.PartitionEpoch++
	s.indexELR(t, p)
	return nil
}

func (p *Partition) hasELR() bool { return len(p.ELR)+len(p.LastKnownELR) > 0 }

func (s *state) indexELR(t *topic, p *Partition) {
	if p.hasELR() {
		setIn(s.withELR, t.name, p, true)
	}
}

// clearELR empties the ELRs of a topic, or of all if none is named. Kafka does so when min.insync.replicas changes.
func (s *state) clearELR(d *decoder) error {
	cleared := s.withELR
	if name := d.text(); name != "" {
		cleared = map[string]map[*Partition]bool{name: s.withELR[name]}
		delete(s.withELR, name)
	} else {
		s.withELR = make(map[string]map[*Partition]bool)
	}
	for _, partitions := range cleared {
		for p := range partitions {
			if p.hasELR() {
				p.ELR = nil
				p.LastKnownELR = nil
				p.PartitionEpoch++
			}
		}
	}
	return nil
}

// sortedTopics returns the topics sorted by name, and checks the invariants that Topic and Partition document.
func (s *state) sortedTopics() ([]Topic, error) {
	topics := make([]Topic, 0, len(s.topics))
	for id, t := range s.topics {
		partitions := make([]Partition, max(len(t.partitions), 1))
		for i := range partitions {
			p := t.partitions[int32(i)]
			if p == nil {
				return nil, damaged("%s-%d is missing", t.name, i)
			}
			if len(p.Replicas) > meta.ReplicasMax {
				return nil, unsupported("%s-%d has %d replicas, and the limit is %d",
					t.name, i, len(p.Replicas), meta.ReplicasMax)
			}
			if !p.normalize() {
				return nil, damaged("%s-%d has replicas %v in leader epoch %d", t.name, i, p.Replicas, p.LeaderEpoch)
			}
			partitions[i] = *p
		}
		topics = append(topics, Topic{ID: id, Name: t.name, Partitions: partitions})
	}
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	// Names that differ only in . and _ collide in the names of metrics.
	byMetric := make(map[string]string, len(topics))
	for _, t := range topics {
		metric := strings.ReplaceAll(t.Name, ".", "_")
		if other := byMetric[metric]; other == t.Name {
			return nil, damaged("two topics are called %s", t.Name)
		} else if other != "" {
			s.refusals.add("topic", t.Name, "its name differs from "+other+" only in . and _; delete one of them")
		}
		byMetric[metric] = t.Name
	}
	return topics, nil
}

// normalize removes duplicates and nodes that are not in Replicas from the other lists, and clears a leader that is no
// replica. It reports whether the partition is valid.
func (p *Partition) normalize() bool {
	validReplicas := func(list []model.NodeID) (kept []model.NodeID) {
		for _, n := range list {
			if n >= 0 && slices.Contains(p.Replicas, n) && !slices.Contains(kept, n) {
				kept = append(kept, n)
			}
		}
		return kept
	}
	for _, list := range [...]*[]model.NodeID{&p.ISR, &p.ELR, &p.LastKnownELR, &p.Adding, &p.Removing} {
		*list = validReplicas(*list)
	}
	if !slices.Contains(p.Replicas, p.Leader) {
		p.Leader = model.NoNode
	}
	return len(p.Replicas) > 0 && slices.Equal(validReplicas(p.Replicas), p.Replicas) && p.LeaderEpoch >= 0 && p.PartitionEpoch >= 0
}
