package kraft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// notesMax limits the number of lines, and namesMax the names in one line. The excess appears as "and N more".
	notesMax = 200
	namesMax = 5
)

// notes collects messages for the operator. Resources of one kind with the same message share a line, as in "topic a,
// b, c: message".
type notes struct {
	all     []note
	omitted int
}

type note struct {
	kind, text string
	names      []string
	count      int
}

// add records the message text for a resource, such as the kind "topic" with the name "orders".
func (n *notes) add(kind, name, text string) {
	i := slices.IndexFunc(n.all, func(o note) bool { return o.kind == kind && o.text == text })
	if i < 0 {
		if len(n.all) == notesMax {
			n.omitted++
			return
		}
		i = len(n.all)
		n.all = append(n.all, note{kind: kind, text: text})
	}
	o := &n.all[i]
	o.count++
	if o.count <= namesMax {
		o.names = append(o.names, fmt.Sprintf("%.300s", name))
	}
}

func (n *notes) lines() (lines []string) {
	for _, o := range n.all {
		names := strings.Join(o.names, ", ")
		if o.count > namesMax {
			names += fmt.Sprintf(" and %d more", o.count-namesMax)
		}
		lines = append(lines, printable.Text(fmt.Sprintf("%s: %.1000s", strings.TrimSpace(o.kind+" "+names), o.text)))
	}
	if n.omitted > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", n.omitted))
	}
	return lines
}
