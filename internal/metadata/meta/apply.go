package meta

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Apply returns the image after the records of the log entry at index, and the delta to it. i is not modified. An
// error means that the records do not fit the image, and nothing is applied.
func (i *Image) Apply(records []Record, index uint64) (*Image, Delta, error) {
	next, err := i.After(records, index)
	if err != nil {
		return nil, Delta{}, err
	}
	return next, Diff(i, next), nil
}

// After is Apply without the delta, for callers that apply many entries and call Diff once.
func (i *Image) After(records []Record, index uint64) (*Image, error) {
	return i.afterAll(func(yield func(Record, error) bool) {
		for _, r := range records {
			if !yield(r, nil) {
				return
			}
		}
	}, index)
}

// afterAll is After for a stream of records, since a snapshot can have millions. It stops at the first error.
func (i *Image) afterAll(records iter.Seq2[Record, error], index uint64) (*Image, error) {
	if index < i.Index {
		return nil, fmt.Errorf("apply entry %d to the metadata as of %d: entries only follow", index, i.Index)
	}
	e, n := newEditor(i, index), 0
	for r, err := range records {
		if err != nil {
			return nil, err
		}
		if err = checkAllowed(r, e.next.Version); err == nil {
			err = r.apply(e)
		}
		if err != nil {
			return nil, fmt.Errorf("apply record %d (%T) of metadata entry %d: %w", n, r, index, err)
		}
		n++
	}
	return e.finish(), nil
}

// Build returns the image that results from records, for tests. Its index is 1, or the greatest broker epoch among the
// records. Its version is the newest unless a record sets it.
func Build(records ...Record) (*Image, error) {
	index, version := uint64(1), Newest
	for _, r := range records {
		if v, ok := r.(*VersionRecord); ok {
			version = min(version, v.Version)
		}
		if b, ok := r.(*RegisterBrokerRecord); ok && b.Epoch > 0 {
			index = max(index, uint64(b.Epoch))
		}
	}
	return (&Image{Version: version}).After(records, index)
}

// editor builds the next image by copy-on-write. It copies each part at most once; the own fields record which are copied.
type editor struct {
	next        Image
	byName      tableEdit[nameKey, *Topic]
	byID        tableEdit[idKey, *Topic]
	byMetric    tableEdit[nameKey, *Topic]
	softDeleted tableEdit[idKey, *SoftDeletedTopic]
	configs     tableEdit[Resource, map[string]string]
	byMember    tableEdit[nameKey, []string]
	policies    tableEdit[nameKey, TopicPolicy]

	changedPolicies      map[string]bool // by prefix
	changedBrokerConfigs bool

	ownTopics  map[model.TopicID]bool
	ownConfigs map[Resource]bool
	ownBrokers bool
	ownMirrors bool
	ownNotes   string // the mirror whose notes were copied last
}

func newEditor(i *Image, index uint64) *editor {
	e := &editor{
		next:        *i,
		byName:      edit(i.Topics.byName),
		byID:        edit(i.Topics.byID),
		byMetric:    edit(i.Topics.byMetric),
		softDeleted: edit(i.SoftDeleted.byID),
		configs:     edit(i.Configs.byResource),
		byMember:    edit(i.Configs.principalGroups.byMember),
		policies:    edit(i.Configs.topicPolicies.byPrefix),
	}
	e.next.Index = index
	return e
}

func (e *editor) finish() *Image {
	e.next.Topics = Topics{byName: e.byName.table, byID: e.byID.table, byMetric: e.byMetric.table}
	e.next.SoftDeleted = SoftDeletedTopics{byID: e.softDeleted.table}
	e.next.Configs.byResource = e.configs.table
	e.next.Configs.principalGroups.byMember = e.byMember.table
	e.next.Configs.topicPolicies = e.finishPolicies()
	if e.ownBrokers || e.changedBrokerConfigs {
		e.next.governing = findGoverning(&e.next)
	}
	return &e.next
}

// topic returns a modifiable copy of a live or soft-deleted topic.
func (e *editor) topic(id model.TopicID) (*Topic, error) {
	t, ok := e.byID.get(idKey(id))
	if !ok {
		return e.softDeletedTopic(id)
	}
	if e.ownTopics[id] {
		return t, nil
	}
	own := t.clone()
	e.putTopic(&own)
	return &own, nil
}

// topicWith is topic, but fails unless the topic has a partition.
func (e *editor) topicWith(id model.TopicID, p model.Partition) (*Topic, error) {
	t, err := e.topic(id)
	if err == nil && (p < 0 || int(p) >= len(t.Partitions)) {
		return nil, fmt.Errorf("topic %q has no partition %d", t.Name, p)
	}
	return t, err
}

// clone returns a copy whose entries for each partition can be replaced.
func (t *Topic) clone() Topic {
	own := *t
	own.Partitions, own.Starts, own.Remotes = slices.Clone(t.Partitions), slices.Clone(t.Starts), slices.Clone(t.Remotes)
	own.Unclean = slices.Clone(t.Unclean)
	if t.Mirror != nil {
		mirror := *t.Mirror
		mirror.logs = slices.Clone(mirror.logs)
		own.Mirror = &mirror
	}
	return own
}

func (e *editor) ownTopic(id model.TopicID) {
	if e.ownTopics == nil {
		e.ownTopics = make(map[model.TopicID]bool)
	}
	e.ownTopics[id] = true
}

func (e *editor) putTopic(t *Topic) {
	e.ownTopic(t.ID)
	e.byName.set(nameKey(t.Name), t)
	e.byID.set(idKey(t.ID), t)
	if collision, ok := collisionName(t.Name); ok {
		e.byMetric.set(collision, t)
	}
}

// brokers returns a modifiable copy of the map of brokers. The brokers in it are still shared.
func (e *editor) brokers() map[model.NodeID]*Broker {
	if !e.ownBrokers {
		e.ownBrokers = true
		e.next.Brokers.byID = maps.Clone(e.next.Brokers.byID)
		if e.next.Brokers.byID == nil {
			e.next.Brokers.byID = make(map[model.NodeID]*Broker)
		}
	}
	return e.next.Brokers.byID
}

// registered returns a broker, or an error unless it is registered with this epoch.
func (e *editor) registered(id model.NodeID, epoch model.BrokerEpoch) (*Broker, error) {
	b := e.next.Brokers.ByID(id)
	if b == nil || b.Epoch != epoch {
		return nil, fmt.Errorf("broker %d is not registered with epoch %d", id, epoch)
	}
	return b, nil
}

func (r *VersionRecord) apply(e *editor) error {
	if r.Version < Oldest || r.Version > Newest {
		return &UnsupportedVersionError{Version: r.Version}
	}
	if r.Version < e.next.Version {
		return fmt.Errorf("version %s cannot follow %s", r.Version, e.next.Version)
	}
	e.next.Version = r.Version
	return nil
}

func (r *ClusterRecord) apply(e *editor) error {
	if e.next.ClusterID != "" && e.next.ClusterID != r.ID {
		return fmt.Errorf("the cluster is %s already", e.next.ClusterID)
	}
	e.next.ClusterID = r.ID
	return nil
}

func (r *TopicRecord) apply(e *editor) error {
	_, softDeleted := e.softDeleted.get(idKey(r.ID))
	if _, ok := e.byID.get(idKey(r.ID)); ok || softDeleted {
		return fmt.Errorf("there is a topic with id %s already", r.ID)
	}
	if _, ok := e.byName.get(nameKey(r.Name)); ok {
		return fmt.Errorf("there is a topic %q already", r.Name)
	}
	e.putTopic(&Topic{ID: r.ID, Name: r.Name, Internal: r.Internal, Creator: r.Creator})
	return nil
}

func (r *PartitionRecord) apply(e *editor) error {
	t, err := e.topic(r.Topic)
	if err != nil {
		return err
	}
	if int(r.Index) != len(t.Partitions) {
		return fmt.Errorf("partition %d of topic %q: the next is %d", r.Index, t.Name, len(t.Partitions))
	}
	if err := r.Partition.check(); err != nil {
		return fmt.Errorf("partition %d of topic %q: %w", r.Index, t.Name, err)
	}
	t.Partitions = append(t.Partitions, r.Partition)
	if _, live := e.byID.get(idKey(t.ID)); live {
		e.countPartitions(t.Name, 1)
	}
	return nil
}

// changePartition replaces a partition with a changed copy whose partition epoch is one higher.
func (e *editor) changePartition(topic model.TopicID, index model.Partition, change func(*Partition)) error {
	t, err := e.topicWith(topic, index)
	if err != nil {
		return err
	}
	p := t.Partitions[index]
	p.PartitionEpoch++
	change(&p)
	if err := p.check(); err != nil {
		return fmt.Errorf("partition %d of topic %q: %w", index, t.Name, err)
	}
	t.Partitions[index] = p
	return nil
}

func (r *PartitionChangeRecord) apply(e *editor) error {
	return e.changePartition(r.Topic, r.Index, r.change)
}

func (r *PartitionChangeRecord) change(p *Partition) {
	if len(r.ISR) > 0 {
		p.ISR = r.ISR
		p.Lost = slices.DeleteFunc(slices.Clone(p.Lost), func(n model.NodeID) bool { return !slices.Contains(p.ISR, n) })
	}
	if r.SetLost {
		p.Lost = r.Lost
	}
	if r.Elect {
		p.Leader = r.Leader
		p.LeaderEpoch++
		p.PreferFirst = r.PreferFirst
	}
}

func (r *ReplicasChangeRecord) apply(e *editor) error {
	return e.changePartition(r.Topic, r.Index, func(p *Partition) {
		p.Replicas, p.Adding, p.Removing = r.Replicas, r.Adding, r.Removing
		p.ISR, p.Lost = ordered(p.ISR, p.Replicas), ordered(p.Lost, p.Replicas)
	})
}

// ordered returns the elements of order that are also in nodes.
func ordered(nodes, order []model.NodeID) []model.NodeID {
	var in []model.NodeID
	for _, n := range order {
		if slices.Contains(nodes, n) {
			in = append(in, n)
		}
	}
	return in
}

func (r *RemoveTopicRecord) apply(e *editor) error {
	t, ok := e.byID.get(idKey(r.ID))
	if !ok {
		return fmt.Errorf("there is no topic with id %s", r.ID)
	}
	e.countPartitions(t.Name, -len(t.Partitions))
	e.byName.delete(nameKey(t.Name))
	e.byID.delete(idKey(t.ID))
	if collision, ok := collisionName(t.Name); ok {
		e.byMetric.delete(collision)
	}
	resource := Resource{Type: TopicResource, Name: t.Name}
	values, _ := e.configs.get(resource)
	e.next.Configs.count(resource, values, -1)
	e.configs.delete(resource)
	delete(e.ownConfigs, resource)
	return nil
}

func (r *ConfigRecord) apply(e *editor) error {
	if r.Resource.Type == TopicResource {
		if _, ok := e.byName.get(nameKey(r.Resource.Name)); !ok {
			return fmt.Errorf("there is no topic %q", r.Resource.Name)
		}
	}
	values, _ := e.configs.get(r.Resource)
	if !e.ownConfigs[r.Resource] {
		if e.ownConfigs == nil {
			e.ownConfigs = make(map[Resource]bool)
		}
		e.ownConfigs[r.Resource] = true
		values = maps.Clone(values)
		if values == nil {
			values = make(map[string]string)
		}
	}
	e.next.Configs.count(r.Resource, values, -1)
	e.changedBrokerConfigs = e.changedBrokerConfigs || r.Resource.Type == BrokerResource
	if r.Resource.Type == PrincipalGroupResource {
		e.indexMember(r, len(values))
	}
	if r.Resource.Type == TopicPolicyResource {
		if e.changedPolicies == nil {
			e.changedPolicies = make(map[string]bool)
		}
		e.changedPolicies[r.Resource.Name] = true
	}
	if r.Remove {
		delete(values, r.Name)
	} else {
		values[r.Name] = r.Value
	}
	e.next.Configs.count(r.Resource, values, 1)
	if r.Resource.Type == SubscriptionResource {
		e.next.Configs.subscriptions = e.next.Configs.subscriptions.with(r.Resource.Name, values)
	}
	if len(values) > 0 {
		e.configs.set(r.Resource, values)
		return nil
	}
	e.configs.delete(r.Resource)
	delete(e.ownConfigs, r.Resource)
	return nil
}

func (r *RegisterBrokerRecord) apply(e *editor) error {
	if old := e.next.Brokers.ByID(r.ID); old != nil && old.Epoch >= r.Epoch {
		return fmt.Errorf("broker %d is registered with epoch %d, which %d does not follow", r.ID, old.Epoch, r.Epoch)
	}
	if r.Epoch < 0 || uint64(r.Epoch) > e.next.Index {
		return fmt.Errorf("broker %d: epoch %d is beyond the log", r.ID, r.Epoch)
	}
	broker := r.Broker
	broker.Settings = nil
	if old := e.next.Brokers.ByID(r.ID); old != nil {
		broker.Settings = old.Settings
	}
	e.brokers()[r.ID] = &broker
	return nil
}

func (r *BrokerChangeRecord) apply(e *editor) error {
	b, err := e.registered(r.ID, r.Epoch)
	if err != nil {
		return err
	}
	changed := *b
	changed.Fenced, changed.Leaving = r.Fenced, r.Leaving
	if b.Fenced && !r.Fenced {
		changed.UnsyncedSince, changed.RelaxedBefore = b.Epoch, false
	}
	e.brokers()[r.ID] = &changed
	return nil
}

func (r *UnregisterBrokerRecord) apply(e *editor) error {
	if _, err := e.registered(r.ID, r.Epoch); err != nil {
		return err
	}
	delete(e.brokers(), r.ID)
	return nil
}

func (r *ProducerIDsRecord) apply(e *editor) error {
	if r.Next < e.next.NextProducerID {
		return fmt.Errorf("producer ids below %d are handed out, not below %d", e.next.NextProducerID, r.Next)
	}
	e.next.NextProducerID = r.Next
	return nil
}

func (r *FlushChangeRecord) apply(e *editor) error {
	if r.Index > e.next.Index {
		return fmt.Errorf("settings changed at %d, which is beyond the log", r.Index)
	}
	if r.Topic.IsZero() {
		e.next.FlushChanged = r.Index
		return nil
	}
	t, err := e.topic(r.Topic)
	if err != nil {
		return err
	}
	t.FlushChanged = r.Index
	return nil
}
