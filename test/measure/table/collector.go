package table

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// goalColumn is the column in which scenarios put their goals.
const goalColumn = "goal"

// Collector is a writer that remembers the tables that are printed to it.
type Collector struct {
	io.Writer
	tables []*Table
}

// ForManual returns the tables without goals and details. A single table also loses its title, which is the section's.
func (c *Collector) ForManual() string {
	var text strings.Builder
	for _, t := range c.tables {
		if len(c.tables) > 1 {
			fmt.Fprintf(&text, "**%s**\n\n", t.title)
		}
		short := *t
		short.columns = slices.DeleteFunc(slices.Clone(t.columns), func(column string) bool { return column == goalColumn })
		short.rows = slices.DeleteFunc(slices.Clone(t.rows), func(r *Row) bool { return r.detail })
		short.printBody(&text)
	}
	return text.String()
}
