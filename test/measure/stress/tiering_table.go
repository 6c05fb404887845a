package stress

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// figures is the table of a comparison. Rows and columns are in the order of their first values.
type figures struct {
	rows, columns []string
	goals         map[string]string
	values        map[[2]string][]float64 // by row and column; one for each turn
}

func (f *figures) add(row, goal, column string, value float64) {
	if f.values == nil {
		f.goals, f.values = map[string]string{}, map[[2]string][]float64{}
	}
	if !slices.Contains(f.rows, row) {
		f.rows = append(f.rows, row)
	}
	if !slices.Contains(f.columns, column) {
		f.columns = append(f.columns, column)
	}
	cell := [2]string{row, column}
	f.goals[row], f.values[cell] = goal, append(f.values[cell], value)
}

// median returns the median of a cell, and false if it is empty.
func (f *figures) median(row, column string) (float64, bool) {
	values := f.values[[2]string{row, column}]
	if len(values) == 0 {
		return 0, false
	}
	return median(values), true
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// markdown returns the table. A cell of several turns has their median, and their range.
func (f *figures) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "| | %s | goal |\n|---|%s---|\n", strings.Join(f.columns, " | "), strings.Repeat("---:|", len(f.columns)))
	for _, row := range f.rows {
		fmt.Fprintf(&b, "| %s |", row)
		for _, column := range f.columns {
			values := f.values[[2]string{row, column}]
			if len(values) > 0 {
				fmt.Fprintf(&b, " %s", figure(median(values)))
			}
			if len(values) > 1 {
				fmt.Fprintf(&b, " (%s to %s)", figure(slices.Min(values)), figure(slices.Max(values)))
			}
			b.WriteString(" |")
		}
		fmt.Fprintf(&b, " %s |\n", f.goals[row])
	}
	return b.String()
}

// figure is number, but leaves counts whole.
func figure(value float64) string {
	if value == math.Trunc(value) {
		return fmt.Sprintf("%.0f", value)
	}
	return number(value)
}
