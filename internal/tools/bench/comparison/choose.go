package comparison

import (
	"fmt"
	"slices"
	"strings"
)

// Names with a meaning of their own.
const (
	Partitions = "partitions" // all shapes with ten producers of keyed records
	Start      = "start"      // start time and idle memory
	Failover   = "failover"   // the loss of leaders
	Killed     = "killed"     // its load with a killed process
	Dead       = "dead"       // its load with a dead machine
)

// Names returns all names that Choose accepts.
func Names(all []Scenario) []string {
	var names []string
	for _, scenario := range all {
		names = append(names, scenario.Name)
		for _, s := range scenario.Shapes {
			names = append(names, s.Short)
		}
	}
	return append(slices.Compact(names), Partitions)
}

// Choose selects the named scenarios and shapes, and the base of each shape. No names select all. Start comes with every scenario
// that runs on its nodes.
func Choose(all []Scenario, names []string) ([]Scenario, error) {
	for _, name := range names {
		if !slices.Contains(Names(all), name) {
			return nil, fmt.Errorf("%q is none of %s", name, strings.Join(Names(all), ", "))
		}
	}
	wanted := func(s Shape) bool {
		return len(names) == 0 || slices.Contains(names, s.scenario) || slices.Contains(names, s.Short) ||
			s.Keys > 0 && s.Producers == keyedProducers && slices.Contains(names, Partitions)
	}
	var chosen []Scenario
	for _, scenario := range all {
		shapes := scenario.Shapes
		scenario.Shapes = slices.DeleteFunc(slices.Clone(shapes), func(s Shape) bool {
			needs := func(other Shape) bool { return wanted(other) && other.base == s.Short }
			return s.Short != Start && !wanted(s) && !slices.ContainsFunc(shapes, needs)
		})
		if len(scenario.Shapes) > 0 {
			chosen = append(chosen, scenario)
		}
	}
	if len(byNodes(chosen)[0]) == 1 && !wanted(chosen[0].Shapes[0]) {
		return chosen[1:], nil
	}
	return chosen, nil
}
