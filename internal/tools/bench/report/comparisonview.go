package report

import (
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/result"
)

// comparisonView is a comparison as the templates show it.
type comparisonView struct {
	Comparison
	Compared []compared
	Wholes   []status // by system: whether all records were read back intact
}

// Others returns all systems but the baseline.
func (v comparisonView) Others() []System { return v.Systems[1:] }

// compared is a row with its statistics.
type compared struct {
	Row
	Spans       []span   // by system
	Ratios      []span   // by system, without the first
	Shares      []string // by system: the share of its ceiling as text, or empty if unknown
	GoalResults []goalResult
	Bars        bars
}

// goalResult is the outcome of one goal for one system.
type goalResult struct {
	System  string // empty if the goal applies to only one system
	Goal    string
	Outcome outcome
}

func newComparisonView(c Comparison) *comparisonView {
	v := &comparisonView{Comparison: c}
	for _, s := range c.Systems {
		v.Wholes = append(v.Wholes, integrity(c.verified(s.Name)))
	}
	for _, r := range c.Rows {
		row := compared{Row: r}
		for i, values := range r.Values {
			row.Spans = append(row.Spans, spanOf(values))
			row.Shares = append(row.Shares, r.share(i, row.Spans[i]))
			if i > 0 {
				row.Ratios = append(row.Ratios, row.Spans[i].over(row.Spans[0]))
			}
		}
		for _, g := range r.Goals {
			row.GoalResults = append(row.GoalResults, row.checkGoal(c.Systems, g)...)
		}
		row.Bars = newBars(c.Systems, row)
		v.Compared = append(v.Compared, row)
	}
	return v
}

// share is such as "31 % of the ceiling", by the median.
func (r Row) share(system int, of span) string {
	if len(r.Ceilings) == 0 || r.Ceilings[system] <= 0 || !of.Known() {
		return ""
	}
	return fmt.Sprintf("%.0f %% of the ceiling", 100*of.Median/r.Ceilings[system])
}

// verified sums the verification counts of a system's runs. It returns nil if no run was verified.
func (c Comparison) verified(system string) *result.Verified {
	var sum *result.Verified
	for _, r := range c.Runs {
		v := r.Result.Verified
		if r.System != system || v == nil {
			continue
		}
		if sum == nil {
			sum = &result.Verified{}
		}
		sum.Add(*v)
	}
	return sum
}

// checkGoal evaluates a goal for each system that it applies to.
func (r compared) checkGoal(systems []System, g Goal) []goalResult {
	var all []goalResult
	for i, s := range systems {
		// The first of two subjects is their baseline.
		if s.Role != Subject || i == 0 && (g.Of == Ratio || len(systems) > 1 && systems[1].Role == Subject) {
			continue
		}
		of := r.Spans[i]
		if g.Of == Ratio {
			of = r.Ratios[i-1]
		}
		j := goalResult{Goal: r.goalText(systems[0].Name, g), Outcome: outcomeOf(of, r.Better, g.Limit)}
		if r.Note(i) == NotSustained {
			j.Outcome = missed
		}
		if len(systems) > 2 {
			j.System = systems[i].Name
		}
		all = append(all, j)
	}
	return all
}

// goalText is such as "required: ≤ 0.35 × Kafka".
func (r compared) goalText(reference string, g Goal) string {
	sign := "≥"
	if r.Better == Less {
		sign = "≤"
	}
	text := fmt.Sprintf("%s %s %s", sign, exactNumber(g.Limit), r.Unit)
	if g.Of == Ratio {
		text = fmt.Sprintf("%s %s × %s", sign, exactNumber(g.Limit), reference)
	}
	if g.Name != "" {
		text = g.Name + ": " + text
	}
	return strings.TrimSpace(text)
}
