// Package plan computes the initial state of a cluster that is adopted from Kafka (ADR 38). From the brokers'
// inventories it derives the metadata image, each partition's ISR, and the changes that each broker must make to its
// logs. It is pure.
//
// Invariants of a plan:
//
//   - The members of a partition's ISR have the same records, and get the same missing transaction markers. They have
//     every record that Kafka has committed, unless a warning says otherwise.
//   - Leader epochs only rise. If Kafka's last epoch was 7, the markers get 107 (see epochMargin), and the image 108.
//   - No producer id that Kafka has allocated is allocated again.
//   - Every broker is fenced, and no partition has a leader. Ordinary elections choose the leaders.
package plan

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/txnrecovery"
)

const (
	// epochMargin is added to the highest known leader epoch of a partition. It skips the epochs of elections that only
	// Kafka's controllers or an absent broker know of.
	epochMargin = 100
	// producerIDMargin is added to the highest known producer id, to skip blocks of ids that no inventory shows. It is
	// below 2³², because the higher bits of an id count restores and distinguish the ranges of mirrors.
	producerIDMargin = 1 << 30
	// producerIDMax is above every id that a cluster has allocated. A greater id in a log was invented by a client, and
	// is ignored so that it cannot exhaust the range.
	producerIDMax = 1 << 62
)

// Broker is a broker that has submitted its inventory.
type Broker struct {
	Inventory    *inventory.Inventory
	Registration controller.RegisterBroker
}

// Input is what a plan is made from.
type Input struct {
	// Brokers must not be empty. A node that RequiredNodes lists, and that is missing here, counts as absent.
	Brokers []Broker
	Voters  []model.NodeID
	// Index is the index in the metadata log that the initial image gets.
	Index uint64
	NewID func() model.UUID
}

// Plan is the initial state of the adopted cluster. Its field names are stored and sent as JSON.
type Plan struct {
	ID        model.UUID
	ClusterID string
	// Voters are the configured voters, including absent ones.
	Voters []model.NodeID
	// Members has an entry for each broker whose inventory went into the plan.
	Members map[model.NodeID]*Member
	// KafkaVoters lists the voters of Kafka's dynamic quorum in the format of controller.quorum.voters, or is "".
	KafkaVoters string `json:",omitempty"`
	// Warnings are for the operator.
	Warnings []string `json:",omitempty"`
	// Image is a snapshot of the initial metadata. A node drops the snapshot after it has registered: from then on, the
	// quorum's leader supplies the metadata.
	Image []byte `json:",omitempty"`
}

// Quorum returns the initial voters of the metadata quorum. Absent voters are left out, so that they can later join
// like new nodes.
func (p *Plan) Quorum() []model.NodeID {
	return slices.DeleteFunc(slices.Clone(p.Voters), func(node model.NodeID) bool { return p.Members[node] == nil })
}

// Member lists the changes that one broker makes to its logs before it registers.
type Member struct {
	// Directory is the id of the broker's data directory. Every adoption assigns a new id, so a plan does not match a
	// directory that was rolled back and adopted again.
	Directory model.DirectoryID
	Appends   []Append `json:",omitempty"`
	// Strays are logs on the broker's disks that the metadata does not assign to the broker. They are set aside.
	Strays []Log `json:",omitempty"`
}

// Log identifies a partition's log.
type Log struct {
	Name  model.TopicPartition
	Topic model.TopicID
}

// Append lists the transaction markers to append to one log.
type Append struct {
	Log
	End     model.Offset      // the log end offset before the markers
	Epoch   model.LeaderEpoch // the leader epoch of the markers
	Markers []txnrecovery.Marker
}

// NewestMetadata returns the newest of the brokers' copies of Kafka's metadata.
func NewestMetadata(brokers []Broker) *kraft.Cluster {
	return slices.MaxFunc(brokers, func(a, b Broker) int {
		return cmp.Or(a.Inventory.Metadata.Position.Compare(b.Inventory.Metadata.Position), cmp.Compare(b.Inventory.Node, a.Inventory.Node))
	}).Inventory.Metadata
}

// RequiredNodes returns the nodes whose inventories a plan needs, sorted: the voters, and the brokers with replicas.
func RequiredNodes(kafka *kraft.Cluster, voters []model.NodeID) []model.NodeID {
	needed := make(map[model.NodeID]bool)
	for _, node := range voters {
		needed[node] = true
	}
	for _, t := range kafka.Topics {
		for i := range t.Partitions {
			for _, node := range t.Partitions[i].Replicas {
				needed[node] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(needed))
}

// replicaKey identifies a log on a broker.
type replicaKey struct {
	node model.NodeID
	Log
}

// planner is a plan under construction.
type planner struct {
	Input
	kafka *kraft.Cluster
	plan  *Plan
	// unclaimed begins with all logs of all inventories. addPartition removes each assigned replica, so the stray logs
	// remain.
	unclaimed map[replicaKey]*inventory.Replica
	records   []meta.Record
	// open lists the partitions with open transactions. states is the history from __transaction_state that determines
	// their outcomes.
	open   []openPartition
	states []txnrecovery.States
	// offline and unclean list, for the warnings, the partitions whose selection has the flag of that name.
	offline, unclean []model.TopicPartition
}

// openPartition is a partition with open transactions, and the leader epoch for its missing markers.
type openPartition struct {
	selection
	markerEpoch model.LeaderEpoch
}

// Make returns the plan. Its result does not depend on the order of the brokers.
func Make(in Input) (*Plan, error) {
	in.Brokers = slices.SortedFunc(slices.Values(in.Brokers), func(a, b Broker) int { return cmp.Compare(a.Inventory.Node, b.Inventory.Node) })
	p := planner{Input: in, kafka: NewestMetadata(in.Brokers), unclaimed: make(map[replicaKey]*inventory.Replica)}
	p.plan = &Plan{
		ID: in.NewID(), ClusterID: in.Brokers[0].Inventory.ClusterID, Voters: in.Voters, KafkaVoters: p.kafka.QuorumVoters,
		Members: make(map[model.NodeID]*Member),
	}
	if err := p.addMembers(); err != nil {
		return nil, err
	}
	image, err := p.registerBrokers()
	if err != nil {
		return nil, err
	}
	for i := range p.kafka.Topics {
		if err := p.addTopic(&p.kafka.Topics[i]); err != nil {
			return nil, err
		}
	}
	p.warn(p.offline, "have their committed records only on absent brokers. They stay offline until chronik cluster elect --unclean "+
		"accepts the loss, or one of those brokers has joined and that command elects it")
	p.warn(p.unclean, "have no replica that Kafka knew to be complete, and continue from the longest one. Records may be lost")
	if voters := p.plan.Quorum(); len(voters) < len(p.Voters) {
		p.plan.Warnings = append(p.plan.Warnings, fmt.Sprintf("of the voters %v only %v have a vote, since the others are absent: "+
			"to replace them, run chronik-server quorum add-controller", p.Voters, voters))
	}
	p.addMarkers()
	p.addStrays()
	p.addSeed()
	p.records = append(p.records, &meta.ProducerIDsRecord{Next: p.nextProducerID(), Node: model.NoNode})
	if image, err = image.After(append(p.records, p.kafka.Records...), in.Index); err != nil {
		return nil, fmt.Errorf("convert Kafka's metadata: %w", err)
	}
	p.plan.Image = meta.EncodeSnapshot(image)
	return p.plan, nil
}

func (p *planner) addMembers() error {
	for _, b := range p.Brokers {
		i := b.Inventory
		if i.ClusterID != p.plan.ClusterID {
			return fmt.Errorf("node %d was a broker of cluster %s, and node %d of cluster %s",
				p.Brokers[0].Inventory.Node, p.plan.ClusterID, i.Node, i.ClusterID)
		}
		p.plan.Members[i.Node] = &Member{Directory: b.Registration.Directory}
		for n := range i.Replicas {
			r := &i.Replicas[n]
			p.unclaimed[replicaKey{i.Node, Log{r.Name, r.Topic}}] = r
		}
	}
	return nil
}

// registerBrokers returns an image that contains the cluster id and all brokers, fenced. These registrations serve to
// record each broker's data directory: when the process itself registers, the controller must not conclude that it has
// lost its disk. An absent broker gets a random directory id, so if it ever joins, its replicas count as lost.
func (p *planner) registerBrokers() (*meta.Image, error) {
	var registrations []controller.RegisterBroker
	for _, b := range p.Brokers {
		registrations = append(registrations, b.Registration)
	}
	for _, node := range RequiredNodes(p.kafka, nil) {
		if p.plan.Members[node] != nil {
			continue
		}
		r := controller.RegisterBroker{
			Node: node, Directory: p.NewID(), Supports: meta.Supported,
			Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT"}}, // clients are not told of a fenced broker
		}
		if at := slices.IndexFunc(p.kafka.Brokers, func(b kraft.Broker) bool { return b.ID == node }); at >= 0 {
			r.Rack = p.kafka.Brokers[at].Rack
		}
		registrations = append(registrations, r)
	}
	commands := []controller.Command{controller.InitCluster{ID: p.plan.ClusterID}}
	for _, r := range registrations {
		r.Incarnation = p.NewID()
		r.ClusterID = ""
		r.Previous = 0
		r.Fenced = true
		commands = append(commands, r)
	}
	image := new(meta.Image)
	for _, c := range commands {
		records, _, err := c.Decide(image, controller.Env{Index: p.Index, Voters: p.plan.Quorum()})
		if err == nil {
			image, err = image.After(records, p.Index)
		}
		if err != nil {
			return nil, fmt.Errorf("register the brokers: %w", err)
		}
	}
	return image, nil
}

func (p *planner) addTopic(t *kraft.Topic) error {
	internal := t.Name == group.OffsetsTopic || t.Name == transaction.StateTopic
	p.records = append(p.records, &meta.TopicRecord{ID: t.ID, Name: t.Name, Internal: internal})
	for i := range t.Partitions {
		name := model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)}
		if err := p.addPartition(Log{name, t.ID}, &t.Partitions[i]); err != nil {
			return fmt.Errorf("partition %s: %w", name, err)
		}
	}
	return nil
}

// addPartition selects the log from which a partition continues, and adds the partition's metadata records.
func (p *planner) addPartition(id Log, inKafka *kraft.Partition) error {
	next := meta.Partition{Leader: model.NoNode}
	next.Replicas, next.Adding, next.Removing = assignment(inKafka)
	replicas := make([]replica, len(next.Replicas))
	epoch := max(inKafka.LeaderEpoch, 0)
	for i, node := range next.Replicas {
		key := replicaKey{node, id}
		replicas[i] = replica{node: node, absent: p.plan.Members[node] == nil, log: p.unclaimed[key]}
		delete(p.unclaimed, key)
		if log := replicas[i].log; log != nil {
			epoch = max(epoch, log.LastEpoch)
		}
	}
	if epoch > math.MaxInt32-2*epochMargin {
		return errors.New("the leader epoch would overflow")
	}
	c := selectLog(inKafka, replicas)
	next.ISR = c.isr
	next.LeaderEpoch = epoch + epochMargin + 1
	p.records = append(p.records, &meta.PartitionRecord{Topic: id.Topic, Index: id.Name.Partition, Partition: next})
	if c.offline {
		p.offline = append(p.offline, id.Name)
	}
	if c.unclean {
		p.unclean = append(p.unclean, id.Name)
	}
	if c.log == nil {
		return nil
	}
	if c.log.Start > 0 {
		p.records = append(p.records, &meta.LogStartRecord{Topic: id.Topic, Index: id.Name.Partition, Start: c.log.Start})
	}
	if len(c.log.Open) > 0 {
		p.open = append(p.open, openPartition{c, epoch + epochMargin})
	}
	if id.Name.Topic == transaction.StateTopic {
		p.states = append(p.states, c.log.States)
	}
	return nil
}

// warn adds a warning about some partitions, if there are any.
func (p *planner) warn(partitions []model.TopicPartition, what string) {
	const namedMax = 20
	if n := len(partitions); n > 0 {
		p.plan.Warnings = append(p.plan.Warnings, fmt.Sprintf("%d partitions, among them %v, %s",
			n, partitions[:min(n, namedMax)], what))
	}
}

// addMarkers assigns the missing transaction markers to each ISR's members. Other replicas get them by replication.
func (p *planner) addMarkers() {
	index := txnrecovery.NewIndex(p.states)
	for _, o := range p.open {
		decided := index.Decide(txnrecovery.Partition{Name: o.log.Name, LastEpoch: o.log.LastEpoch, Open: o.log.Open})
		for _, warning := range decided.Warnings {
			p.plan.Warnings = append(p.plan.Warnings, fmt.Sprintf("partition %s: %s", o.log.Name, warning))
		}
		if len(decided.Markers) == 0 {
			continue
		}
		for _, node := range o.isr {
			m := p.plan.Members[node]
			m.Appends = append(m.Appends, Append{Log{o.log.Name, o.log.Topic}, o.log.End, o.markerEpoch, decided.Markers})
		}
	}
}

func (p *planner) addStrays() {
	for _, b := range p.Brokers {
		m := p.plan.Members[b.Inventory.Node]
		for i := range b.Inventory.Replicas {
			r := &b.Inventory.Replicas[i]
			if log := (Log{r.Name, r.Topic}); p.unclaimed[replicaKey{b.Inventory.Node, log}] != nil {
				m.Strays = append(m.Strays, log)
			}
		}
	}
}

// addSeed adds the random meta.SeedRecord that SCRAM users and delegation tokens need, if Kafka has any. Otherwise the
// seed is left out, because only a cluster without a seed can still be given its initial users.
func (p *planner) addSeed() {
	for _, r := range p.kafka.Records {
		if t := r.Type(); t == meta.CredentialType || t == meta.TokenType {
			a := p.NewID()
			b := p.NewID()
			p.records = append(p.records, &meta.SeedRecord{Seed: slices.Concat(a[:], b[:])})
			return
		}
	}
}

// nextProducerID returns the first producer id that the adopted cluster allocates.
func (p *planner) nextProducerID() model.ProducerID {
	used := min(p.kafka.NextProducerID, producerIDMax)
	for _, b := range p.Brokers {
		if seen := b.Inventory.ProducerIDMax; seen < producerIDMax {
			used = max(used, seen)
		}
	}
	return used + producerIDMargin
}
