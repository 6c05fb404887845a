package broker

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
)

// openAdoption sets b.adoption if the data directory was adopted from Kafka. It then also completes the configuration
// with the voters from Kafka's metadata, where necessary.
func (b *Broker) openAdoption() (err error) {
	if b.adoption, err = firststart.Open(b.fs, b.config.DataDir, b.logger); err != nil {
		return err
	}
	if b.adoption == nil {
		return b.refuseAdoptionWithoutInventory()
	}
	completed, err := b.adoption.Config(b.config)
	if err != nil {
		return err
	}
	if completed != b.config {
		b.logger.Info("This node is part of a cluster, as it was with Kafka; the settings for clusters apply")
		for _, warning := range completed.Warnings {
			b.logger.Warn("look at the configuration", "detail", warning)
		}
	}
	b.config = completed
	return nil
}

// refuseAdoptionWithoutInventory keeps a node from beginning a new cluster beside adopted partitions.
func (b *Broker) refuseAdoptionWithoutInventory() error {
	owner, _ := datadir.ReadOwner(b.fs, b.config.DataDir) // datadir.Open reports the error
	if owner.Stage != datadir.Adopted || owner.Cluster != "" || owner.LogOnly {
		return nil
	}
	return fmt.Errorf("data directory %s was adopted from Kafka, and lacks %s, which has Kafka's metadata: "+
		"if it is a copy, copy it again with the files whose names begin with a dot, as by `cp -a OLD/. NEW/`", b.config.DataDir, inventory.Dir)
}

// registerAdopted is the start-up sequence of an adopted node. It carries out the node's part of the adoption plan,
// unless an earlier start has done so, and then calls register to register the node with the controller.
func (b *Broker) registerAdopted(ctx context.Context, o firststart.Options, register func() error) error {
	o.Quorum = b.quorum
	o.Partitions = b.partitions
	o.Waiting = b.signalWaiting
	select {
	case <-b.quorum.Recovered():
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := b.adoption.Run(ctx, o); err != nil {
		return fmt.Errorf("take over from Kafka: %w", err)
	}
	if err := register(); err != nil {
		return err
	}
	return b.adoption.Registered()
}

// joinAdopted registers an adopted single node, which is its own only voter.
func (b standalone) joinAdopted(ctx context.Context) error {
	o := firststart.Options{Registration: b.registration(), Voters: []model.NodeID{b.config.NodeID}}
	return b.registerAdopted(ctx, o, func() error {
		if err := b.dirs.Joined(b.adoption.ClusterID()); err != nil {
			return err
		}
		return b.member.Register(ctx, b.registration())
	})
}

// joinAdopted registers an adopted node of a cluster.
func (b *clustered) joinAdopted(ctx context.Context) error {
	c := b.config.Cluster
	o := firststart.Options{Registration: b.registration(), Absent: c.Absent, Network: b.network}
	for _, p := range c.Peers {
		o.Peers = append(o.Peers, p.Node)
	}
	if c.Bootstrap || c.Agreement {
		o.Voters = b.bootstrap.InitialVoters()
	}
	return b.registerAdopted(ctx, o, func() error { return b.bootstrap.Register(ctx, b.member) })
}
