// Package table collects measured figures, and prints them as Markdown for docs/reference/performance.md.
package table

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/stats"
)

// Table is a titled table with notes below it. It belongs to one goroutine.
type Table struct {
	title   string
	columns []string
	rows    []*Row
	notes   []string
}

// Row is a named row. Each cell holds either text or the samples of a figure.
type Row struct {
	table   *Table
	name    string
	texts   map[string]string
	samples map[string][]float64
	detail  bool
}

// New returns an empty table. The given columns come first, and other columns follow in the order of their first use.
// A column whose cells are all empty is not printed.
func New(title string, columns ...string) *Table { return &Table{title: title, columns: columns} }

// Append adds a row, even if another row has the same name.
func (t *Table) Append(name string) *Row {
	r := &Row{table: t, name: name, texts: map[string]string{}, samples: map[string][]float64{}}
	t.rows = append(t.rows, r)
	return r
}

// Row returns the first row with a name, and adds the row if there is none.
func (t *Table) Row(name string) *Row {
	for _, r := range t.rows {
		if r.name == name {
			return r
		}
	}
	return t.Append(name)
}

// Notef adds a remark below the table.
func (t *Table) Notef(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

func (t *Table) addColumn(column string) {
	if !slices.Contains(t.columns, column) {
		t.columns = append(t.columns, column)
	}
}

// Add adds a sample to a cell. A cell with several samples shows their median and their range.
func (r *Row) Add(column string, sample float64) *Row {
	r.table.addColumn(column)
	r.samples[column] = append(r.samples[column], sample)
	return r
}

// AddPercentiles adds percentiles of some durations to the columns "p50 ms", "p99 ms" and so on. Percentile 100 goes
// to "max ms". Without durations, the cells stay empty.
func (r *Row) AddPercentiles(durations []time.Duration, percents ...int) *Row {
	if len(durations) == 0 {
		return r
	}
	for _, percent := range percents {
		column := fmt.Sprintf("p%d ms", percent)
		if percent == 100 {
			column = "max ms"
		}
		r.Add(column, stats.Milliseconds(stats.Percentile(durations, percent)))
	}
	return r
}

// Set sets the text of a cell.
func (r *Row) Set(column, text string) *Row {
	r.table.addColumn(column)
	r.texts[column] = text
	return r
}

// Detail marks the row as one that the manual leaves out.
func (r *Row) Detail() *Row {
	r.detail = true
	return r
}

// Median returns the median of a cell's samples, or NaN if the cell has none.
func (r *Row) Median(column string) float64 { return stats.Median(r.samples[column]) }

func (r *Row) cell(column string) string {
	samples := r.samples[column]
	switch len(samples) {
	case 0:
		return r.texts[column]
	case 1:
		return Number(samples[0])
	default:
		return fmt.Sprintf("%s (%s to %s)", Number(stats.Median(samples)), Number(slices.Min(samples)), Number(slices.Max(samples)))
	}
}

// Number formats a figure as chronik-bench's reports do, except that a small count gets no decimals.
func Number(v float64) string {
	if v == math.Trunc(v) && math.Abs(v) < 100 {
		return strconv.Itoa(int(v))
	}
	return report.Number(v)
}

// Print writes the table in Markdown, with aligned columns for a terminal. An empty table prints nothing.
func (t *Table) Print(out io.Writer) {
	if len(t.rows)+len(t.notes) == 0 {
		return
	}
	if c, ok := out.(*Collector); ok {
		c.tables = append(c.tables, t)
	}
	fmt.Fprintf(out, "### %s\n\n", t.title)
	t.printBody(out)
}

func (t *Table) printBody(out io.Writer) {
	heads := []string{""}
	for _, column := range t.columns {
		if slices.ContainsFunc(t.rows, func(r *Row) bool { return r.cell(column) != "" }) {
			heads = append(heads, column)
		}
	}
	rows := [][]string{heads}
	for _, r := range t.rows {
		cells := []string{strings.ReplaceAll(r.name, "|", `\|`)}
		for _, column := range heads[1:] {
			cells = append(cells, strings.ReplaceAll(r.cell(column), "|", `\|`))
		}
		rows = append(rows, cells)
	}
	numeric := func(i int) bool {
		return slices.ContainsFunc(t.rows, func(r *Row) bool { return len(r.samples[heads[i]]) > 0 })
	}
	if len(t.rows) > 0 {
		fmt.Fprintln(out, report.Markdown(rows, numeric, true))
	}
	if len(t.notes) > 0 {
		fmt.Fprintf(out, "- %s\n\n", strings.Join(t.notes, "\n- "))
	}
}
