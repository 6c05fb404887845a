package broker

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/platform/host"
)

// firstBrokerWait is how long a new node waits for the broker that, by its host name, should begin the cluster. The file may
// have no such broker.
const firstBrokerWait = 30 * time.Second

// checkZooKeeperEra checks what the configuration has concluded from a file with ZooKeeper, before anything is written. A new
// node stops if the conclusion proves wrong, and a node with data goes on. release must be called when the node has stopped.
func (b *Broker) checkZooKeeperEra(ctx context.Context) (release func(), err error) {
	z := b.config.ZooKeeperEra
	if z == nil {
		return func() {}, nil
	}
	isNew := func() bool {
		used, err := datadir.HasClusterID(b.fs, b.config.DataDir)
		return err == nil && !used // datadir.Open reports the error
	}
	if z.Joins != "" {
		timer := time.AfterFunc(firstBrokerWait, func() {
			if isNew() {
				b.fail(fmt.Errorf("this broker's host name suggests that it joins %s, which has not admitted it within %v: start that one, or %s",
					z.Joins, firstBrokerWait, z.Remedy))
			}
		})
		return func() { timer.Stop() }, nil
	}
	// Outside a container, the networks are not those of one compose file.
	shared := z.Shared && host.This().InImage()
	var networks []netip.Prefix
	if shared {
		networks, _ = machineAddresses() // without them, this machine is still checked
		networks = slices.DeleteFunc(networks, func(p netip.Prefix) bool { return p.Addr().IsLoopback() })
	}
	siblings := bootstrap.ListenForSiblings(ctx, z.Connect, z.Port, shared)
	other, err := siblings.Find(ctx, networks)
	if other != "" {
		err = fmt.Errorf("another broker, at %s, has zookeeper.connect=%s too, and the two would be separate clusters: %s",
			other, z.Connect, z.Remedy)
	}
	if err != nil && !isNew() {
		b.logger.Warn("Look at the configuration; a new node would refuse to start", "detail", err)
		return siblings.Close, nil
	}
	return siblings.Close, err
}
