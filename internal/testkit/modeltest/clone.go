package modeltest

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// clone is a cluster on copies of the disks, in a network of its own. The model does not describe it: whatever it does, the
// cluster that clients use must lose nothing.
type clone struct {
	site    *site
	network *inprocess.Network
	client  *requester
	disks   []*vfs.Mem // in the order of the site's members
}

// copyDisks takes a snapshot of all disks at one moment, for a cluster with a store.
func (w *world) copyDisks(s *store) *clone {
	c := &clone{site: &site{store: s}, network: inprocess.NewNetwork(w.latency())}
	c.client = &requester{host: c.network.Attach(inprocess.ClientMachine)}
	w.quiesce()
	for _, n := range w.members() {
		copied := &node{id: n.id, config: w.configFor(n, s), cloned: true}
		copied.harmed.Store(n.harmed.Load())
		n.process.mu.Lock()
		c.disks = append(c.disks, n.process.disk.Clone())
		n.process.mu.Unlock()
		if isController(n.id) {
			c.site.controllers = append(c.site.controllers, copied)
		} else {
			c.site.nodes = append(c.site.nodes, copied)
		}
	}
	return c
}

// onClone runs f with a clone in the place of the cluster that clients use.
func (w *world) onClone(c *clone, f func()) {
	exchange := func() {
		w.site, c.site = c.site, w.site
		w.network, c.network = c.network, w.network
		w.client, c.client = c.client, w.client
	}
	exchange()
	defer exchange()
	f()
}

// launchClone starts a clone's nodes together, and waits until they serve. It is called within onClone.
func (w *world) launchClone(c *clone) {
	for i, n := range w.members() {
		w.launchOn(n, c.disks[i])
	}
	w.heal()
}

func (c *clone) end() {
	for _, n := range c.site.members() {
		n.process.crash(false, 0)
	}
	c.client.host.Detach(false)
}

// runClone starts a clone, and lets it write and delete records for as long as it takes to sweep those. It calls meanwhile
// every second. The clone is gone afterwards.
func (w *world) runClone(c *clone, meanwhile func()) {
	defer c.end()
	w.onClone(c, func() { w.launchClone(c) })
	for range 3 + w.cluster.duration("points-ms")/time.Second {
		w.onClone(c, func() {
			for _, p := range w.partitions() {
				_ = w.atAnyLeader(p, func(l leader) error { // it may lack the topic, or compact it
					_, _ = w.sendDeletion(l, p, highWatermark, requestTimeoutMillis)
					return w.writeInVain(l, p)
				})
			}
		})
		meanwhile()
		time.Sleep(time.Second)
	}
}

// cloneCluster runs a clone beside the cluster: on a copy of the store, or with same=1 on its folder. With busy=1 clients write meanwhile.
func (w *world) cloneCluster(a arguments) bool {
	if w.store == nil || w.mirror != nil || w.image().Bucket.ID == "" {
		return false
	}
	w.stabilize()
	if a["same"] == 1 && w.store.hangs.Load() { // a cluster that cannot reach the store cannot make itself known there
		time.Sleep(time.Until(w.store.recoveredAt()))
	}
	w.quiesce()
	s := w.store
	if a["same"] == 1 {
		s.harm()
	} else {
		s = w.copyStore()
	}
	w.runClone(w.copyDisks(s), func() { w.trickle(arguments{"batches": a["busy"]}) })
	if a["same"] == 1 {
		w.accept(bucketjob.Accept{DiscardOtherPoints: true})
		s.repaired = time.Now() // the other nodes end their doubt only when they retry
		w.awaitPoint()
		w.count(folderShared)
	}
	return true
}

// runOutdated runs a clone that must not sweep, since its folder has a later history or is taken over.
func (w *world) runOutdated(c *clone) {
	for _, n := range c.site.members() {
		n.outdated = true
	}
	w.runClone(c, func() {})
	w.count(outdatedClusterRuns)
}
