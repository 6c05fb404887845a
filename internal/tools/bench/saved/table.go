package saved

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/tools/bench/report"
)

// Systems returns the measured systems in the order of their columns. It fails if one was measured in two versions.
func Systems(all []Measurement) ([]report.System, error) {
	var systems []report.System
	first := map[string]Measurement{}
	for _, m := range all {
		other, seen := first[m.System.Name]
		switch {
		case !seen:
			first[m.System.Name], systems = m, append(systems, m.System)
		case other.System.Version != m.System.Version:
			return nil, fmt.Errorf("%s was measured with %s %s, but %s with %s: measure one of them again, or remove its scenario's file",
				other.Load, m.System.Name, other.System.Version, m.Load, m.System.Version)
		}
	}
	order := []report.Role{report.Baseline, report.Subject, report.Variant, report.Earlier}
	slices.SortStableFunc(systems, func(a, b report.System) int { return slices.Index(order, a.Role) - slices.Index(order, b.Role) })
	return systems, nil
}

// Table arranges measurements with a column for each system, and a row for each figure.
func Table(all []Measurement) (report.Comparison, error) {
	systems, err := Systems(all)
	if err != nil || len(all) == 0 {
		return report.Comparison{}, err
	}
	byDate := func(a, b Measurement) int { return a.Date.Compare(b.Date) }
	first := slices.MinFunc(all, byDate)
	c := report.Comparison{Date: first.Date, Machine: first.Machine, Systems: systems}
	c.Machine.LoadEnd = slices.MaxFunc(all, byDate).Machine.LoadEnd
	for _, m := range all {
		column := slices.IndexFunc(systems, func(s report.System) bool { return s.Name == m.System.Name })
		for _, f := range m.Figures {
			f.addTo(rowOf(&c, f), column)
		}
		for _, r := range m.Runs {
			c.Runs = append(c.Runs, report.Run{System: m.System.Name, Result: r})
		}
		for _, curve := range m.WarmUps {
			c.WarmUps = append(c.WarmUps, report.WarmUp{System: m.System.Name, Load: m.Load, Curve: curve})
		}
		for _, remark := range m.Remarks {
			if !slices.Contains(c.Remarks, remark) {
				c.Remarks = append(c.Remarks, remark)
			}
		}
	}
	return c, nil
}

// rowOf returns a figure's row, which it adds if necessary.
func rowOf(c *report.Comparison, f Figure) *report.Row {
	if i := slices.IndexFunc(c.Rows, func(r report.Row) bool { return r.What == f.What }); i >= 0 {
		return &c.Rows[i]
	}
	goals := f.Goals
	if len(c.Systems) == 1 || c.Systems[0].Role != report.Baseline {
		goals = slices.DeleteFunc(slices.Clone(goals), func(g report.Goal) bool { return g.Of == report.Ratio })
	}
	c.Rows = append(c.Rows, report.Row{What: f.What, Unit: f.Unit, Better: f.Better, Goals: goals, Values: make([][]float64, len(c.Systems))})
	return &c.Rows[len(c.Rows)-1]
}

// addTo adds the figure to a cell. A rate counts as sustained only if it was in every turn.
func (f Figure) addTo(row *report.Row, column int) {
	if row.Note(column) == report.NotSustained {
		return
	}
	row.Values[column] = append(row.Values[column], f.Values...)
	if f.Note == report.NotSustained {
		row.Values[column] = nil
	}
	setCell(&row.Notes, len(row.Values), column, f.Note)
	setCell(&row.Ceilings, len(row.Values), column, f.Ceiling)
}

// setCell sets a column of a list that stays empty as long as it would have only zeros.
func setCell[T cmp.Ordered](cells *[]T, columns, column int, value T) {
	var zero T
	if value == zero {
		return
	}
	if *cells == nil {
		*cells = make([]T, columns)
	}
	(*cells)[column] = value
}
