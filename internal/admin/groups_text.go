package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/printable"
)

// writeGroupTable writes the groups for people to read. The id comes last, so that a long one
// does not widen every line.
func writeGroupTable(w io.Writer, all []group.Standing) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "type\tstate\tepoch\tmembers\tlag\tage\tlast change\tgroup")
	for _, g := range all {
		last := "-"
		if g.Last != nil {
			last = g.Last.At.Format(time.DateTime) + " " + g.Last.Cause.String()
		}
		records, age := g.Lag.Total().Words()
		_, _ = fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s\n", g.Type, g.State, g.Epoch, g.Members, records, age, last, word(g.ID))
	}
	_ = t.Flush() // an error of w is its Flush's too
}

// historyText is a group's changes for people, newest first and in the node's time, as in its log.
func historyText(g group.Standing, changes []history.Change) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	records, age := g.Lag.Total().Words()
	_, _ = fmt.Fprintf(t, "%s group %s: %s, epoch %d, members %d, lag %s, age %s\n\n", g.Type, word(g.ID), g.State, g.Epoch, g.Members, records, age)
	_, _ = fmt.Fprintln(t, "time\tcause\tepoch\tmembers\ttook\tstood still\tclient\thost\tmember\tdetail")
	for _, c := range slices.Backward(changes) {
		took, still := "under way", "-"
		if c.Settled {
			took, still = c.Took.Truncate(time.Millisecond).String(), c.Standstill.Truncate(time.Millisecond).String()
		}
		_, _ = fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%s\t%s", c.At.Format(time.DateTime), c.Cause, c.Epoch, c.Members, took, still)
		for _, cell := range []string{c.ClientID, c.Host, cmp.Or(c.Instance, c.Member), c.Detail} {
			_, _ = fmt.Fprint(t, "\t", cmp.Or(printable.Text(cell), "-"))
		}
		_, _ = fmt.Fprintln(t)
	}
	_ = t.Flush() // a Builder takes everything
	return b.String()
}
