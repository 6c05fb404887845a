package modeltest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The guarantee of availability. A node is well if the scenario has not marked it as faulty. A replica is well if its node is, and
// it is in the ISR and not lost. A partition has to take a write with acks=all, and to serve its records, if:
//
//   - most voters of the metadata quorum are well;
//   - most of its replicas are well, and at least min.insync.replicas, also after a reassignment that is under way;
//   - those are in two racks, if the nodes have racks;
//   - the same holds for the registry's topic, if the partition's values are validated.
//
// The voters are needed only to replace a leader. loseControllers checks the partitions that keep theirs.
//
// A cut route has two ends, and costs one of them. That is the end which the scenario has marked, unless that node is the active
// controller: then the controller fences the other end, which counts as down (docs/guarantees.md).

// serve checks the guarantee amid whatever faults there are. Nodes may have just crashed or started, so the bound is generous.
func (w *world) serve(arguments) bool {
	if w.damaged || w.lateMoves || slices.ContainsFunc(w.members(), (*node).plansCrash) {
		return false // the metadata does not tell who is well, or that is about to change
	}
	w.restartCrashed()
	time.Sleep(time.Until(w.roomyFrom))
	voters, err := w.voters()
	if err != nil {
		return false
	}
	image, began := w.image(), time.Now()
	due := w.duePartitions(image, voters, w.faulty)
	for _, p := range due {
		err := w.awaitServed(p, began, healthyTimeout, w.store == nil) // with an object store, older records may be out of reach
		switch {
		case err == nil:
		case w.needsNodeCutOffFromController(p, image, voters):
			w.count(cutOffNodeNeeded)
		default:
			w.failUnserved(p, healthyTimeout, err)
		}
	}
	return len(due) > 0 && len(w.faulty) > 0
}

// needsNodeCutOffFromController reports whether a partition is not covered once the active controller's cut routes are blamed on their
// other ends. With the route between the controller 1 and node 3 cut, the replicas {2, 3} are not covered, and {1, 2, 3} still are.
func (w *world) needsNodeCutOffFromController(p *partition, image *meta.Image, voters []*node) bool {
	active := w.controllerOf(w.site)
	for _, n := range w.faulty {
		if n.process == active && len(n.cutFrom) > 0 {
			others := slices.DeleteFunc(slices.Clone(w.faulty), func(f *node) bool { return f == n && n.onlyCut })
			return !slices.Contains(w.duePartitions(image, voters, append(others, n.cutFrom...)), p)
		}
	}
	return false
}

func (n *node) plansCrash() bool {
	plan := n.process.planned.Load()
	return plan != nil && plan.left.Load() > 0
}

// duePartitions returns the partitions that the guarantee covers while some nodes are faulty.
func (w *world) duePartitions(image *meta.Image, voters, faulty []*node) []*partition {
	if 2*len(without(voters, faulty)) <= len(voters) {
		return nil
	}
	return w.wellPartitions(image, faulty)
}

// wellPartitions returns the partitions whose own replicas can serve them while some nodes are faulty.
func (w *world) wellPartitions(image *meta.Image, faulty []*node) []*partition {
	if schemas := image.Topics.ByName(meta.SchemasTopic); w.validated() && (schemas == nil || !w.mostlyWell(&schemas.Partitions[0], 0, faulty)) {
		return nil
	}
	return slices.DeleteFunc(w.partitions(), func(p *partition) bool {
		t := image.Topics.ByID(p.topic.id)
		if t == nil || int(p.number) >= len(t.Partitions) {
			return true
		}
		minISR := p.topic.minISR(t)
		if w.mirror != nil && w.mirror.reversed { // a side may have kept its own
			values, _ := image.TopicLayers(t, model.NoNode, nil).TopicValues()
			minISR = max(minISR, values.MinInsyncReplicas)
		}
		now, moved := &t.Partitions[p.number], t.Partitions[p.number] // a reassignment may end at any moment
		moved.Replicas, moved.ISR = now.Target(), now.Target()
		return !w.mostlyWell(now, minISR, faulty) || !w.mostlyWell(&moved, minISR, faulty)
	})
}

// mostlyWell reports whether enough of a partition's replicas are well.
func (w *world) mostlyWell(p *meta.Partition, minISR int, faulty []*node) bool {
	var trusted []*node
	for _, id := range p.Replicas {
		if p.Trusts(id) {
			trusted = append(trusted, w.node(int(id)))
		}
	}
	well := without(trusted, faulty)
	if 2*len(well) <= len(p.Replicas) || len(well) < minISR {
		return false
	}
	return w.cluster["racks"] == 0 || len(p.Replicas) < 3 ||
		slices.ContainsFunc(well, func(n *node) bool { return n.config.Rack != well[0].config.Rack })
}

// minISR returns the greatest min.insync.replicas that may be in force. A topic has one default: a majority of its first partition.
func (t *topic) minISR(current *meta.Topic) (most int) {
	for _, s := range t.settings {
		if !s.lastInForce().Before(time.Now()) {
			most = max(most, cmp.Or(s.args["min-isr"], len(current.Partitions[0].Target())/2+1))
		}
	}
	return most
}

// awaitService requires each partition to be served within a bound, with all its records unless a controller that is cut off
// may have swept the way to them.
func (w *world) awaitService(due []*partition, bound time.Duration) {
	began, whole := time.Now(), w.store == nil || !w.store.outruns.Load() || len(w.faulty) == 0
	for _, p := range due {
		if err := w.awaitServed(p, began, bound, whole); err != nil {
			w.failUnserved(p, bound, err)
		}
	}
}

// awaitServed waits until a partition takes a record and serves it, or with whole all its records. It returns the error of the first
// attempt that begins after the bound, so the time that a client waits for a faulty node does not count.
func (w *world) awaitServed(p *partition, began time.Time, bound time.Duration, whole bool) error {
	for {
		late := time.Since(began) >= bound
		err := w.writeAndRead(p, whole)
		if err == nil && len(w.faulty) > 0 {
			w.count(servedDuringFault)
		}
		if err == nil || late {
			return err
		}
		time.Sleep(min(bound/10, time.Second))
	}
}

func (w *world) failUnserved(p *partition, bound time.Duration, err error) {
	w.fail(kindUnavailable, "%s is not served within %s, although only the nodes %v are faulty: %v", p, bound, w.faulty, err)
}

func (w *world) writeAndRead(p *partition, whole bool) error {
	p.lastLeader = nil // a deposed leader may not know it yet
	return w.atLeader(p, func(l leader) error {
		b := w.newBatch(p, arguments{"key": 9}, nil, nil)
		err := w.produce(l, b, -1)
		b.refused = b.attempts == 0
		if err != nil {
			return fmt.Errorf("write at node %d: %w", l.id, err)
		}
		if offset := b.entries[0].offset; whole {
			_, err = w.takeView(l, p)
		} else {
			err = w.fetchRange(&view{leader: l, partition: p}, offset, offset+1, readUncommitted)
		}
		if err != nil {
			return fmt.Errorf("read at node %d: %w", l.id, err)
		}
		return nil
	})
}

// voters returns the voters of the metadata quorum.
func (w *world) voters() (voters []*node, _ error) {
	resp, err := ask[*kmsg.DescribeQuorumResponse](w, w.anyNode(), 1, &kmsg.DescribeQuorumRequest{
		Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}},
	})
	if err != nil {
		return nil, err
	}
	for _, v := range resp.Topics[0].Partitions[0].CurrentVoters {
		voters = append(voters, w.member(v.ReplicaID))
	}
	return voters, nil
}
