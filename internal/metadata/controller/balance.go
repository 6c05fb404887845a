package controller

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// BalanceCluster converts an image to the balancer's model of the cluster, without loads. A broker that is full counts as cordoned.
func BalanceCluster(image *meta.Image) *balance.Cluster {
	c, limit := new(balance.Cluster), newReplicaLimit(image, Env{})
	for _, b := range image.Brokers.WithoutControllers().Sorted() {
		free := limit.free(b.ID, "", true)
		c.Brokers = append(c.Brokers, balance.Broker{
			ID: b.ID, Rack: b.Rack, Alive: !b.Fenced && !b.Leaving, FreeBytes: -1,
			Cordoned: image.Cordoned(b.ID) || min(free.live, free.stored) <= 0,
		})
	}
	for _, t := range image.Topics.Sorted() {
		racks := image.LeaderRacks(t.Name)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			c.Partitions = append(c.Partitions, balance.Partition{
				Name:     model.TopicPartition{Topic: t.Name, Partition: model.Partition(i)},
				Replicas: p.Target(), Leader: p.Leader, Missing: len(p.Replicas) - len(p.ISR) + len(p.Lost), Moving: p.Reassigning(),
				LeaderRacks: racks,
			})
		}
	}
	return c
}

// BalanceCommands returns the commands that carry out a balancer's decision. A move applies only if the partition's
// replicas are still those that the decision was based on.
func BalanceCommands(d *balance.Decision) []Command {
	var commands []Command
	if len(d.Begin) > 0 {
		moves := AlterReassignments{FixedFactor: true}
		for i := range d.Begin {
			m := &d.Begin[i]
			moves.Partitions = append(moves.Partitions,
				Reassign{Topic: m.Partition.Topic, Partition: m.Partition.Partition, Replicas: m.To, Only: m.From})
		}
		commands = append(commands, moves)
	}
	if len(d.Elect) > 0 {
		var elections PreferLeaders
		for _, name := range d.Elect {
			elections.Partitions = append(elections.Partitions, PartitionName(name))
		}
		commands = append(commands, elections)
	}
	return commands
}
