package modeltest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// controllerMachine runs the dedicated controller.
const controllerMachine = operatorMachine + 1

func dedicateOperation() *operation {
	return row("dedicate-controller", 0, 0, (*world).dedicateController, oneOf("power", 0, 1, 1))
}

// mayDedicate reports whether a scenario can have a dedicated controller. The operations named here start nodes with other
// disks or settings, and take all of them for voters.
func (s Scenario) mayDedicate() bool {
	return s.cluster.args["mirrored"] == 0 && s.cluster.args["nodes"] > 1 && !s.harmless() && !s.has("damage",
		"replace-disk", "start-copies", "lose-replica", "clone",
		"restore", "move-bucket", "replace-bucket", "unmount", "switch-default-off", "move-by-hand")
}

// dedicateController starts a dedicated controller, and makes it the only voter. So all that an active controller does is then
// done by a node without partitions. If there is one already, it crashes and starts again.
func (w *world) dedicateController(a arguments) bool {
	w.calm = false
	if w.controller != nil {
		w.controller.process.crash(a["power"] == 1, w.nextNumber())
		w.quiesce()
		w.launch(w.controller)
		return true
	}
	w.heal()
	c, err := configure(controllerMachine, w.cluster, w.store, map[string]any{
		"process.roles": "controller", "bootstrap": false,
		"controller.listener.names": "CONTROLLER", "listeners": "CONTROLLER://" + inprocess.ClientAddress(controllerMachine),
	})
	if err != nil {
		w.fail(kindNode, "the controller cannot be configured: %v", err)
	}
	w.controller = &node{id: controllerMachine, config: c}
	w.launchOn(w.controller, w.newDisk())
	w.heal()
	w.setVote(w.controller, true)
	for _, n := range w.nodes {
		w.setVote(n, false)
	}
	return true
}

// members returns the nodes, with the dedicated controller if there is one.
func (s *site) members() []*node {
	if s.controller == nil {
		return s.nodes
	}
	return append(slices.Clip(s.nodes), s.controller)
}

// checkControllerHidden requires that a Metadata response does not name the dedicated controller.
func (w *world) checkControllerHidden(resp *kmsg.MetadataResponse) {
	if resp.ControllerID == controllerMachine ||
		slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == controllerMachine }) ||
		slices.ContainsFunc(placements(resp.Topics), func(p placement) bool { return slices.Contains(p.Replicas, controllerMachine) }) {
		w.report(kindAnswer, "Metadata names the dedicated controller")
	}
}
