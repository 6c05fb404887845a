package modeltest

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// mirror is a second cluster, and the state of the mirror between the two. The model always describes the cluster that
// clients use. A promotion or a failover exchanges the two, so that all other operations and checks go on with the copy.
type mirror struct {
	standby    *site // the cluster that clients do not use
	state      mirrorState
	paused     bool // it may be
	reversed   bool // the standby has been the source
	failedOver bool // the last switch was a failover
	linkCut    bool // between all nodes
	replaced   bool // the source has come back as a new cluster
	owners     map[int64]producerOwner

	// checked is the world's counter at the end of the mirror's last check, and checkedAt the time.
	checked   int64
	checkedAt time.Time
	// apart is set if something may have kept the mirror from copying since then, and routesCut while a route between the clusters is cut.
	apart, routesCut bool

	interruption arguments // of the next command; nil: none
	meanwhile    func()    // what clients do during the next command, which is not interrupted; nil: nothing
	interrupted  bool      // one has struck
}

type mirrorState int

const (
	notCreated mirrorState = iota
	following              // the standby copies
	switched               // the standby is the former source
)

// producerOwner says which cluster has given a producer id to whom.
type producerOwner struct {
	site     *site
	producer *producer
	early    bool // before its first mirror, from a range that every cluster uses
}

// beginMirrored starts the second cluster. Groups have no members, since sessions do not move between clusters.
func (w *world) beginMirrored() {
	w.mirror = &mirror{standby: w.site, owners: map[int64]producerOwner{}, checked: 1, checkedAt: time.Now(), apart: true}
	w.startSite(secondSite, nil)
	w.exchangeSites()
	w.groups = []*group{newGroup("first", nil), newGroup("second", nil)}
}

func (w *world) following() bool { return w.mirror != nil && w.mirror.state == following }

func (w *world) exchangeSites() { w.site, w.mirror.standby = w.mirror.standby, w.site }

// onStandby runs f with the standby in the place of the cluster that clients use.
func (w *world) onStandby(f func()) {
	w.exchangeSites()
	defer w.exchangeSites()
	f()
}

// healStandby repairs the standby's nodes and store, and waits until its replicas are in sync.
func (w *world) healStandby() {
	w.onStandby(func() {
		w.repairStore(nil)
		w.heal()
		w.outwaitMoves()
		w.awaitInSync()
		w.awaitRepair()
	})
}

// cutLink cuts the routes between the standby and one node of the other cluster, or all of them with node=0.
func (w *world) cutLink(a arguments) bool {
	w.mirror.apart, w.mirror.routesCut = true, true
	if a["node"] == 0 {
		w.setLink(w.machines(), true)
		w.mirror.linkCut = true
	} else {
		w.setLink([]int{w.node(a["node"]).id}, true)
	}
	if a["reset"] == 1 {
		w.network.Reset(betweenSites)
	}
	return true
}

func (w *world) repairLink(arguments) bool {
	w.setLink(w.machines(), false)
	w.mirror.linkCut, w.mirror.routesCut = false, false
	return true
}

// machines returns the ids of a cluster's nodes, also of the dedicated controllers that it may get later.
func (s *site) machines() []int {
	ids := s.controllerIDs()
	for _, n := range s.nodes {
		ids = append(ids, n.id)
	}
	return ids
}

func (w *world) setLink(machines []int, cut bool) {
	for _, id := range machines {
		for _, other := range w.mirror.standby.machines() {
			w.network.SetCut(id, other, cut)
			w.network.SetCut(other, id, cut)
		}
	}
}

// checkProducerID checks that neither cluster has given a producer's id to another one.
func (w *world) checkProducerID(p *producer, id int64) {
	if w.mirror == nil {
		return
	}
	owner := producerOwner{w.site, p, w.image().Mirrors.Producers().First == 0}
	if before, given := w.mirror.owners[id]; given && (before.site != w.site || before.producer != p) {
		w.fail(kindProducerID, "producer %q gets the id %d, which %q has had", p.transactionalID, id, before.producer.transactionalID)
	}
	w.mirror.owners[id] = owner
}

// atAnyLeader runs a request against the leader of a partition in either cluster, and leaves the model's leader as it is.
func (w *world) atAnyLeader(p *partition, request func(leader) error) error {
	return w.atLeader(newPartition(p.topic, p.number), request)
}

// visitStandby sends clients to the standby. A mirror has to refuse their writes and to keep a consumer's position, also if
// it lags. A former source takes the write unless it is fenced, and a reversal has to remove it.
func (w *world) visitStandby(a arguments) (visited bool) {
	p := w.partition(a)
	if p == nil || w.mirror.state == notCreated {
		return false
	}
	w.read(a)
	w.onStandby(func() {
		visited = w.atAnyLeader(p, func(l leader) error {
			if w.following() {
				w.checkReadOnly(l, p)
				return w.checkPositions(l, p)
			}
			err := w.writeInVain(l, p)
			if err == nil && p.topic.fenced && w.healthy() {
				w.fail(kindFence, "%s at node %d takes a write after a promotion with a fence", p, l.id)
			}
			return err
		}) == nil
	})
	return visited
}

// writeInVain sends a record that the cluster which clients use must never serve.
func (w *world) writeInVain(l leader, p *partition) error {
	b := w.newBatch(p, arguments{"key": lostKey}, nil, nil)
	b.refused = true
	return w.produce(l, b, 1)
}

func (w *world) checkReadOnly(l leader, p *partition) {
	if w.writeInVain(l, p) == nil {
		w.fail(kindReadOnly, "%s at node %d takes a write", p, l.id)
	}
	if w.deleteBefore(l, newPartition(p.topic, p.number), highWatermark, requestTimeoutMillis) == nil {
		w.fail(kindReadOnly, "%s at node %d takes DeleteRecords", p, l.id)
	}
}

// checkPositions checks that a consumer which has read any of the source's records can go on behind it at a copy's leader.
func (w *world) checkPositions(l leader, p *partition) error {
	v := &view{leader: l, partition: p}
	if err := w.listBounds(v); err != nil {
		return err
	}
	read := slices.DeleteFunc(p.entries(), func(e *entry) bool { return e.epoch == unknown || e.offset < max(v.start, p.start) })
	for _, e := range read {
		ends, err := w.epochEnds(v, e.epoch)
		if err != nil {
			return err
		}
		if end := ends[0].end; end <= e.offset && slices.ContainsFunc(p.entries(), func(again *entry) bool {
			return end <= again.offset && again.offset <= e.offset && !p.cleanable(again) // it may end early in a gap
		}) {
			w.report(kindRewound, "%s answers %+v for epoch %d, in which a consumer has read %s", v, ends[0], e.epoch, e)
		}
		if e.offset < v.end {
			continue
		}
		if _, err := w.fetch(v, e.offset+1, readUncommitted); errors.Is(err, kerr.OffsetOutOfRange) {
			w.report(kindRewound, "%s ends at %d, and resets a consumer that has read %s", v, v.end, e)
		}
	}
	return nil
}

// betweenSites reports whether a is a node of the first cluster, and b one of the second.
func betweenSites(a, b int) bool {
	return a >= 1 && a < thirdSite && a != operatorMachine && b > secondSite
}
