package modeltest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// A cluster has dedicated controllers from its start if the scenario's first line has controllers=1 or 3, or from the operation
// dedicate-controllers on. They are then the only voters, so all that an active controller does is done by a node without partitions.

const (
	// controllerMachine runs the first cluster's first dedicated controller.
	controllerMachine = operatorMachine + 1
	controllersMax    = 3
)

// isController reports whether a machine is one for a dedicated controller, in any cluster.
func isController(id int) bool { return id%thirdSite >= controllerMachine }

// members returns the brokers, and then the dedicated controllers.
func (s *site) members() []*node { return slices.Concat(s.nodes, s.controllers) }

// member returns the broker or the dedicated controller with an id, or nil.
func (s *site) member(id int32) *node {
	for _, n := range s.members() {
		if n.id == int(id) {
			return n
		}
	}
	return nil
}

// electorate returns the nodes that are voters, unless an operation has changed that for a while.
func (s *site) electorate() []*node {
	if len(s.controllers) > 0 {
		return s.controllers
	}
	return s.nodes
}

// controllerIDs returns the ids that a cluster's dedicated controllers have, or will have.
func (s *site) controllerIDs() (ids []int) {
	for i := range controllersMax {
		ids = append(ids, s.nodes[0].id-1+controllerMachine+i)
	}
	return ids
}

// addControllers adds dedicated controllers that are neither configured nor started yet.
func (s *site) addControllers(count int) {
	for _, id := range s.controllerIDs()[:count] {
		s.controllers = append(s.controllers, &node{id: id})
	}
}

// withRole turns the settings of a node that is both broker and voter into those of a cluster with dedicated controllers, as
// Kafka's files have them. With bare=1 in the scenario's first line, a controller keeps only what it cannot get from the brokers.
func (w *world) withRole(n *node, values map[string]any) map[string]any {
	var voters []string
	for _, c := range w.controllers {
		voters = append(voters, fmt.Sprintf("%d@%s", c.id, inprocess.ClusterAddress(c.id)))
	}
	role := map[string]any{
		"process.roles": "broker", "raft.addr": inprocess.ClusterAddress(n.id), "controller.quorum.voters": strings.Join(voters, ","),
		"bootstrap": nil, "peers": nil, "cluster.ssl.required": false,
	}
	if isController(n.id) {
		role["process.roles"], role["raft.addr"] = "controller", nil
		role["controller.listener.names"], role["listeners"] = "CONTROLLER", "CONTROLLER://"+inprocess.ClusterAddress(n.id)
		maps.DeleteFunc(values, func(name string, _ any) bool {
			return strings.HasPrefix(name, "listener.name.") || w.cluster["bare"] == 1 && !slices.Contains(controllersOwn(), name)
		})
	}
	maps.Copy(values, role)
	return values
}

// controllersOwn lists the settings that a bare controller's file has, beside its role and its addresses.
func controllersOwn() []string {
	return []string{"log.dir", "remote.storage.url", "remote.restore.secret.key"}
}

// dedicateControllers moves a running cluster to dedicated controllers, with the steps of docs/operate/dedicated-controllers.md.
// Each node gets its final settings at its next start.
func (w *world) dedicateControllers(a arguments) bool {
	if len(w.members()) == 1 || len(w.controllers) > 0 {
		return false
	}
	if w.damaged {
		w.check(nil)
	}
	w.calm = false
	w.heal()
	w.addControllers(a["count"])
	for _, n := range w.controllers {
		values := w.settingsOf(n, w.store)
		values["controller.quorum.voters"], values["peers"] = nil, fmt.Sprintf("%d@%s", w.nodes[0].id, inprocess.ClusterAddress(w.nodes[0].id))
		n.config = w.load(n, values)
		w.launchOn(n, w.newDisk())
	}
	w.heal()
	for _, n := range w.controllers {
		w.setVote(n, true)
	}
	for _, n := range w.nodes {
		w.setVote(n, false)
	}
	w.reconfigureAll()
	return true
}

// target returns the node that a fault is aimed at: a broker or, with controller=1, a dedicated controller.
func (w *world) target(a arguments) *node {
	if a["controller"] == 1 {
		return w.controllers[(a["node"]+len(w.controllers)-1)%len(w.controllers)]
	}
	return w.node(a["node"])
}

// asTarget returns the arguments for which target returns the node.
func (n *node) asTarget() arguments {
	if isController(n.id) {
		return arguments{"controller": 1, "node": 1 + n.id%thirdSite - controllerMachine}
	}
	return arguments{"node": n.id}
}

// next returns the broker that follows a broker, or the dedicated controller that follows a dedicated controller.
func (w *world) next(n *node) *node {
	a := n.asTarget()
	a["node"]++
	return w.target(a)
}

func dedicateOperation() *operation {
	return row("dedicate-controllers", 0, 0, (*world).dedicateControllers, oneOf("count", 1, controllersMax))
}

// controllerOperations returns the faults of other tables, aimed at a dedicated controller. Their names begin with controller-.
func controllerOperations() (all []*operation) {
	for _, o := range slices.Concat(operations(), diskOperations(), plannedOperations(), sidesOperations()) {
		if slices.Contains(strings.Fields("crash crash-later stop isolate cut slow damage replace-disk slow-disk roll side-restart"), o.name) {
			all = append(all, onController(o))
		}
	}
	return all
}

// onController returns a fault that is aimed at a dedicated controller. It spares the disk of the only one, which has the only
// complete metadata.
func onController(o *operation) *operation {
	parameters := slices.Clone(o.parameters)
	if o.name == "damage" {
		parameters[0] = oneOf("part", metadataFiles, metadataFiles, otherFiles)
	}
	return row("controller-"+o.name, 0, 0, func(w *world, a arguments) bool {
		if len(w.controllers) == 0 || len(w.controllers) == 1 && (o.name == "damage" || o.name == "replace-disk") {
			return false
		}
		a = maps.Clone(a)
		a["controller"] = 1
		return o.run(w, a)
	}, parameters...)
}

// dedicated reports whether a scenario has dedicated controllers, from its start or later.
func (s Scenario) dedicated() bool {
	return s.cluster.args["controllers"] > 0 || s.has("dedicate-controllers")
}

// withControllers gives one scenario in three dedicated controllers, and aims some faults at them. In most of those, and in a
// few of the others, all controllers are away once.
func withControllers(seed uint64, s Scenario) Scenario {
	g := generator{rand: rand.New(rand.NewPCG(seed, 2)), values: map[string][]int{}}
	ordinary, several := !Staged(seed) && !HasSides(seed), s.cluster.args["nodes"] > 1
	first := 1 // the earliest place for a step
	insert := func(o *operation) int {
		at := first + g.rand.IntN(len(s.steps)-first+1)
		s.steps = slices.Insert(s.steps, at, g.step(o))
		return at
	}
	switch adopted := s.has("adopt"); { // only brokers can be adopted
	case g.rand.IntN(3) > 0 || adopted && !several:
		if ordinary && several && !Harmless(seed) && g.rand.IntN(8) == 0 {
			insert(loseControllersOperation())
		}
		return s
	case adopted || ordinary && several && g.rand.IntN(4) == 0:
		first = insert(dedicateOperation()) + 1
	case Staged(seed): // up to three clusters, which would cost too much with three each
		s.cluster.args["controllers"] = 1
	default:
		s.cluster.args["controllers"] = []int{1, controllersMax}[g.rand.IntN(2)]
	}
	s.cluster.args["bare"] = min(g.rand.IntN(4), 1)
	if Staged(seed) { // its commands are interrupted by the controller's crash
		return s
	}
	pool := slices.DeleteFunc(controllerOperations(), func(o *operation) bool { return !suitsSeed(o, seed) })
	for range 1 + len(s.steps)/12 {
		insert(pool[g.rand.IntN(len(pool))])
	}
	if ordinary && !Harmless(seed) && g.rand.IntN(3) > 0 {
		insert(loseControllersOperation())
	}
	return s
}

// suitsSeed reports whether a seed may have one of controllerOperations: it does if its brokers may have that fault.
func suitsSeed(o *operation, seed uint64) bool {
	in := func(table []*operation) bool {
		return slices.ContainsFunc(table, func(original *operation) bool { return o.name == "controller-"+original.name })
	}
	switch {
	case HasSides(seed):
		return in(sidesOperations())
	case Harmless(seed):
		return in(plannedOperations())
	}
	return in(operations()) || FaultyDisks(seed) && in(diskOperations())
}

// checkControllerHidden requires that a Metadata response names no dedicated controller.
func (w *world) checkControllerHidden(resp *kmsg.MetadataResponse) {
	named := []int32{resp.ControllerID}
	for _, b := range resp.Brokers {
		named = append(named, b.NodeID)
	}
	for _, p := range placements(resp.Topics) {
		named = append(named, p.Replicas...)
	}
	if slices.ContainsFunc(named, func(id int32) bool { return isController(int(id)) }) {
		w.report(kindAnswer, "Metadata names a dedicated controller, among %v", named)
	}
}
