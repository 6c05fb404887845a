package report

import "fmt"

// MissedGoals returns a sentence for each goal that was missed.
func (c Comparison) MissedGoals() []string {
	var all []string
	for _, r := range newComparisonView(c).Compared {
		for _, j := range r.GoalResults {
			if j.Outcome == missed {
				all = append(all, r.What+", "+j.text())
			}
		}
	}
	return all
}

// DataErrors returns a sentence for each system that lost, duplicated or damaged records.
func (c Comparison) DataErrors() []string {
	var all []string
	for _, s := range c.Systems {
		v := c.verified(s.Name)
		if v != nil && (v.Missing != 0 || v.Duplicated != 0 || v.Damaged != 0) {
			all = append(all, fmt.Sprintf("%s: %s", s.Name, integrity(v).Text))
		}
	}
	return all
}

// ReadBack says how many of a system's records were read back, and what was wrong with them.
func (c Comparison) ReadBack(system string) string { return integrity(c.verified(system)).Text }
