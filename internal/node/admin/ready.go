package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// readiness is the body of /readyz.
type readiness struct {
	Ready bool         `json:"ready"`
	Node  model.NodeID `json:"node"`
	// Missing says, in sentences, why the node is not ready.
	Missing []string `json:"missing,omitempty"`
	// Warnings say what the node cannot do although it is ready. Clients that consume or delete should still be sent
	// there.
	Warnings []string `json:"warnings,omitempty"`
	// OutOfSync names the first of the partitions whose replica on this node is not in sync.
	OutOfSync []string `json:"out_of_sync,omitempty"`
}

// outOfSyncMax is how many partitions are named.
const outOfSyncMax = 10

func (s *Server) readyz(w http.ResponseWriter, request *http.Request) {
	lagging := request.URL.Query().Get("lagging")
	if lagging != "" && lagging != laggingIgnore && lagging != laggingLast {
		http.Error(w, fmt.Sprintf("lagging is %q; it may be %s or %s", lagging, laggingIgnore, laggingLast), http.StatusBadRequest)
		return
	}
	o := &s.options
	image := o.Image()
	r := readinessOf(image, o.Node, o.Incarnation, o.DiskErr(), o.OutOfTouch())
	r.excuseLag(image, lagging)
	if full := o.full(); full != nil {
		r.Warnings = append(r.Warnings, full.Error())
	}
	if o.Fitness != nil {
		r.addFitness(o.Fitness())
	}
	code := http.StatusOK
	if !r.Ready {
		code = http.StatusServiceUnavailable
	}
	writeJSON(w, code, r)
}

// readinessOf decides from the metadata. A node is ready if it is an active broker, and is in sync in every partition
// that relies on it. The registration of an earlier run of the node does not count, and neither does metadata that is
// stale because the node is out of touch.
func readinessOf(image *meta.Image, node model.NodeID, incarnation model.Incarnation, diskErr error, outOfTouch bool) readiness {
	r := readiness{Node: node}
	if diskErr != nil {
		r.Missing = append(r.Missing, diskErr.Error())
	}
	var self *meta.Broker
	if image != nil {
		self = image.Brokers.ByID(node)
	}
	switch {
	case self == nil || self.Incarnation != incarnation:
		r.Missing = append(r.Missing, "the broker has not registered with the cluster yet")
	case self.Fenced:
		r.Missing = append(r.Missing, "the broker is fenced: the controller does not hear of it, or it has not recovered yet")
	case self.Leaving:
		r.Missing = append(r.Missing, "the broker is in a controlled shutdown")
	case outOfTouch:
		r.Missing = append(r.Missing, "no active controller answers, and no other broker: they are down, or this node is cut off from them")
	}
	if image != nil {
		r.addOutOfSync(image, node)
	}
	r.Ready = len(r.Missing) == 0
	return r
}

func (r *readiness) addFitness(reasons []string, ready bool) {
	if ready {
		r.Warnings = append(r.Warnings, reasons...)
		return
	}
	r.Missing = append(r.Missing, reasons...)
	r.Ready = len(r.Missing) == 0
}

// reliesOn reports whether a partition needs its replica on a node to be in sync. It does not need one that a
// reassignment is still filling, or has replaced: the partition is as safe without that as it was before.
func reliesOn(p *meta.Partition, node model.NodeID) bool {
	switch {
	case slices.Contains(p.ISR, node):
		return true
	case slices.Contains(p.Adding, node), slices.Contains(p.Removing, node) && p.Replaced():
		return false
	}
	return slices.Contains(p.Replicas, node)
}

func (r *readiness) addOutOfSync(image *meta.Image, node model.NodeID) {
	assigned := 0
	var missing []model.TopicPartition
	for topic := range image.Topics.All() {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if !reliesOn(p, node) {
				continue
			}
			assigned++
			if !slices.Contains(p.ISR, node) || slices.Contains(p.Lost, node) {
				missing = append(missing, model.TopicPartition{Topic: topic.Name, Partition: model.Partition(i)})
			}
		}
	}
	if len(missing) == 0 {
		return
	}
	r.Missing = append(r.Missing, fmt.Sprintf("not in sync: %d of %d partitions", len(missing), assigned))
	slices.SortFunc(missing, func(a, b model.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for _, name := range missing[:min(len(missing), outOfSyncMax)] {
		r.OutOfSync = append(r.OutOfSync, name.String())
	}
}
