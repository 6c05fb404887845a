package comparison

import "time"

// Layout is the number of nodes, and how they share the machine.
type Layout int

// The layouts.
const (
	ThreeNodes  Layout = iota // share all cores with the clients
	OneNode                   // has a core to itself, and the clients have the others
	pairOfNodes               // two single nodes, one of them secured (secured.go)
)

// Scenario is a group of related loads. The first that is chosen gets the JVMs' long warm-up.
type Scenario struct {
	Name   string
	Layout Layout
	Shapes []Shape

	// ownNodes keeps thousands of partitions, which take minutes to delete, away from other scenarios.
	ownNodes bool
	note     string // on its method
}

// Sizes say how long the loads run.
type Sizes struct {
	WarmUp, Length time.Duration // of each load
	Long           time.Duration // the measured time of the long run
	Steady         time.Duration // that of the steady loads of one node
	Losses         int           // the number of leaders that are lost in each way
}

// DefaultSizes returns the sizes of the published figures.
func DefaultSizes() Sizes {
	return Sizes{WarmUp: 3 * time.Second, Length: 10 * time.Second, Long: 20 * time.Minute, Steady: 2 * time.Minute, Losses: 3}
}

// Scenarios is the table of what is measured, with goals for chronik. Failover is the last on its nodes, because it leaves new
// JVMs and unevenly spread leaders.
func Scenarios(z Sizes) []Scenario {
	all := []Scenario{
		{Name: Start, Shapes: []Shape{startShape()}},
		{Name: "cluster", Shapes: clusterShapes(z), note: keyedNote},
		{Name: "transactional", Shapes: transactionShapes()},
		{Name: "shares", Shapes: shareShapes(z), note: groupsNote},
		{Name: "throughput", Shapes: throughputShapes()},
		{Name: "long", Shapes: []Shape{longShape(z.Long)}, note: longNote},
		{Name: Failover, Shapes: failoverShapes(z.Losses), note: failoverNote},
		{Name: "single", Layout: OneNode, Shapes: singleShapes(z), note: singleNote},
		{Name: "secured", Layout: pairOfNodes, Shapes: securedShapes(), note: securedNote()},
		{Name: "keys", Shapes: keyedShapes(z), ownNodes: true, note: keyedNote},
		{Name: "groups", Shapes: groupShapes(z), ownNodes: true, note: groupsNote},
	}
	for _, scenario := range all {
		for i := range scenario.Shapes {
			s := &scenario.Shapes[i]
			s.scenario, s.position = scenario.Name, i
			if s.Topic != "" {
				s.setSizes(z)
			}
		}
	}
	return all
}

// byNodes splits scenarios into the groups that run on the same nodes.
func byNodes(all []Scenario) (groups [][]Scenario) {
	for i, s := range all {
		if i == 0 || s.Layout != all[i-1].Layout || s.ownNodes || all[i-1].ownNodes {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], s)
	}
	return groups
}
