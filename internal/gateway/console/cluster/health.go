package cluster

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/client/survey"
	"github.com/chronik/chronik/internal/kafka/nodeinfo"
)

// spaceGonePercent is the free space below which chronik doctor also calls a disk critical.
const spaceGonePercent = 5

// finding is a problem with advice. It is about a node, or about the partitions in a state, which the page counts and
// names, or else about the whole cluster.
type finding struct {
	Status survey.Status   `json:"status"`
	Node   *int32          `json:"node"`
	State  state           `json:"state,omitempty"`
	What   string          `json:"what,omitempty"`
	Since  *nodeinfo.Since `json:"since"`
	Advice string          `json:"advice"`
	// Error is the text of another program.
	Error string `json:"error,omitempty"`
}

// checkHealth returns the cluster's status, which is that of the worst finding, and the findings, with causes before
// their effects. A finding with the status Healthy is an early warning.
func checkHealth(o *overview, described *nodeinfo.Report) (survey.Status, []finding) {
	all := []finding{}
	if !described.Led {
		f := finding{
			Status: survey.Unavailable, What: "The cluster has no controller",
			Advice: "No leader can be elected, and nothing can be changed. Start the nodes that are down, or repair the network: " +
				"more than half of the voters must reach each other.",
		}
		if q := described.Layout.Quorum; q != nil {
			f.Since = known(nodeinfo.Since{Time: q.Heard})
		}
		all = append(all, f)
	}
	all = append(all, checkStore(o.Store)...)
	for _, n := range o.Nodes {
		all = append(all, checkNode(n, o.Store != nil)...)
	}
	catchUp := "Replicas catch up by themselves. If their lag does not shrink, run `chronik doctor`."
	if slices.ContainsFunc(o.Nodes, func(n *node) bool { return n.State != survey.Up && n.OutOfSync > 0 }) {
		catchUp = "Replicas catch up once their nodes are back. Stop no other node until then."
	}
	if o.States[stalled].Count > 0 {
		catchUp = "Those that are not stalled catch up while their nodes are up. Stop no other node until all are in sync."
	}
	add := func(s state, status survey.Status, advice string) {
		if t := o.States[s]; t.Count > 0 {
			all = append(all, finding{Status: status, State: s, Since: t.Since, Advice: advice})
		}
	}
	add(offline, survey.Unavailable, "Producers and consumers cannot use these partitions. Start the nodes that hold the replicas.")
	add(underMinISR, survey.Unavailable, "Writes with acks=all are refused until more replicas are in sync.")
	add(stalled, survey.Degraded, "The replica's node runs, but it makes no progress, and waiting will not help. Its log says why. "+
		"Fix that, or move the replica to another node.")
	add(outOfSync, survey.Degraded, catchUp)
	status := survey.Healthy
	for _, f := range all {
		if status == survey.Healthy || f.Status == survey.Unavailable {
			status = f.Status
		}
	}
	return status, all
}

// checkStore returns the problems with the object store. A backlog is only an early warning.
func checkStore(s *survey.Store) (all []finding) {
	if s == nil {
		return nil
	}
	for _, p := range s.Problems {
		f := finding{
			Status: survey.Degraded, Node: &p.Node, What: fmt.Sprintf("Node %d %s", p.Node, p.What),
			Since: known(nodeinfo.Since{Time: p.Since}), Advice: p.Meaning + " " + p.Remedy, Error: p.Error,
		}
		if p.Kind == survey.StoreSlow {
			f.Status = survey.Healthy
		}
		all = append(all, f)
	}
	return all
}

func checkNode(n *node, hasStore bool) (all []finding) {
	add := func(status survey.Status, since *nodeinfo.Since, what, advice string) {
		all = append(all, finding{Status: status, Node: &n.ID, What: fmt.Sprintf("Node %d %s", n.ID, what), Since: since, Advice: advice})
	}
	switch n.State {
	case survey.Down:
		add(survey.Degraded, n.DownSince, "is down",
			"Start it. If it is running, read its log: it may be cut off from the others, or its disk may be full.")
	case survey.Unreachable:
		add(survey.Degraded, nil, "does not answer",
			"Check that it is running, and that the console's node can reach its address in advertised.listeners.")
	}
	if n.Machine == nil {
		return all
	}
	makeRoom := "Enlarge the disk, or lower retention.bytes of the largest topics."
	if hasStore {
		makeRoom = "Enlarge the disk, or give the largest topics remote.storage.enable=true and a lower local.retention.bytes."
	}
	switch {
	case slices.ContainsFunc(n.Machine.Disks, func(d nodeinfo.Disk) bool { return d.Full }):
		add(survey.Unavailable, nil, "has a full disk", "Producers are refused. "+makeRoom)
	case slices.ContainsFunc(n.Machine.Disks, func(d nodeinfo.Disk) bool { return d.FreeBytes < d.TotalBytes/100*spaceGonePercent }):
		add(survey.Healthy, nil, "has a disk that is nearly full", makeRoom)
	}
	if slices.ContainsFunc(n.Machine.Disks, func(d nodeinfo.Disk) bool { return d.KafkaFiles }) {
		add(survey.Healthy, nil, "keeps Kafka's files, so deleting adopted records frees no space",
			"Once you need no way back to Kafka, run chronik-server adopt --finish on its machine, with its settings.")
	}
	if n.Machine.Unopened > 0 {
		add(survey.Degraded, nil, fmt.Sprintf("cannot open %d of its replicas", n.Machine.Unopened), "Its log says why.")
	}
	for _, r := range n.Machine.Renewals {
		status := survey.Healthy
		if r.Overdue {
			status = survey.Degraded
		}
		add(status, nil, "needs a new certificate: "+r.Reason, r.Remedy)
	}
	return all
}
