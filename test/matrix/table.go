package matrix

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
)

// column is an event with its cells, by the subjects' ids. It has none if the event could not be brought about.
type column struct {
	event
	cells map[string]cell
}

// advice says what the user of a library that fails an event should do, by the event's name.
var advice = map[string]string{
	"followers":         "Leave `client.rack` unset in these libraries, so that they fetch from the leader.",
	"rack-networks":     "Leave these consumers' addresses out of `client.rack.networks`, so that they fetch from the leader.",
	"offline-partition": "The consumer goes on when the partition is back.",
	"cut-off-leader":    "The consumer goes on when the cut ends. If the cut lasts, stop the node that is cut off.",
	"possible-loss":     "Create a new producer after a node has reported a [possible loss](../operate/damaged-disks.md#accept-a-possible-loss).",
	"early-at-mirror":   "Point these clients to the mirror only after its promotion or failover.",
}

// noAdvice stands in for the advice of an event that has none yet. A test keeps it out of the manual.
const noAdvice = "No remedy is known."

// legend follows the table of failures.
const legend = `
A failure in bold is worse than against Kafka, or could not be compared with Kafka. A number in parentheses counts records.
"Stuck meanwhile" means that the client made no progress while the event lasted. "Gave up" means that it stopped with a fatal error.
"Started over" means that a consumer read records that it had already read.
`

// table returns the matrix as Markdown: the cells that fail, and then the libraries and events that were run.
func table(subjects []subject, columns []column) string {
	var b strings.Builder
	b.WriteString("### What fails\n\n| Event | What fails | What to do |\n|---|---|---|\n")
	for _, column := range columns {
		if failures := column.failures(subjects); len(failures) > 0 {
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", column.name, strings.Join(failures, "<br>"), cmp.Or(advice[column.name], noAdvice))
		}
	}
	b.WriteString(legend)
	var ids, failedSends []string
	for _, s := range subjects {
		ids = append(ids, "`"+s.id()+"`")
		for _, column := range columns {
			if count := column.cells[s.id()].FailedSends; count > 0 {
				failedSends = append(failedSends, fmt.Sprintf("%s (%d in `%s`)", s.id(), count, column.name))
			}
		}
	}
	if len(failedSends) > 0 {
		fmt.Fprintf(&b, "\nSome libraries reported failed sends while leaders were being moved on purpose, so send such records again: %s.\n",
			strings.Join(failedSends, ", "))
	}
	fmt.Fprintf(&b, "\n### What was run\n\nThe libraries are %s.\n", strings.Join(ids, ", "))
	b.WriteString("The ending `-idempotent` means that the library's idempotent producer is turned on.\n\n| Event | What happens |\n|---|---|\n")
	for _, column := range columns {
		what := column.what
		if absent := column.absent(subjects); len(absent) > 0 {
			what += " Not run with " + strings.Join(absent, ", ") + "."
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", column.name, what)
	}
	return b.String()
}

// failures returns a line for each way in which cells of the column fail, with the subjects that fail in that way.
func (c column) failures(subjects []subject) []string {
	var ways []string
	ids := map[string][]string{}
	for _, s := range subjects {
		cell := c.cells[s.id()]
		if len(cell.Faults) == 0 {
			continue
		}
		way := cell.describe()
		if cell.countsAgainst() {
			way = "**" + way + "**"
		}
		if ids[way] == nil {
			ways = append(ways, way)
		}
		ids[way] = append(ids[way], s.id())
	}
	for i, way := range ways {
		ways[i] = strings.Join(ids[way], ", ") + ": " + way
	}
	return ways
}

// absent returns the libraries that have no cell in the column, with or without an idempotent producer.
func (c column) absent(subjects []subject) []string {
	ran := map[string]bool{}
	for _, s := range subjects {
		if _, has := c.cells[s.id()]; has {
			ran[s.ID()] = true
		}
	}
	var absent []string
	for _, s := range subjects {
		if !ran[s.ID()] && !slices.Contains(absent, s.ID()) {
			absent = append(absent, s.ID())
		}
	}
	return absent
}

// describe says how a cell has failed, and how it has done on Kafka.
func (c cell) describe() string {
	switch ours := c.String(); {
	case c.onKafka == nil:
		return ours
	case c.onKafka.String() == ours:
		return ours + ", as on Kafka"
	default:
		return fmt.Sprintf("%s; on Kafka: %s", ours, c.onKafka)
	}
}

// The lines of a page between which the table stands.
const tableBegins, tableEnds = "<!-- make matrix writes this -->\n", "<!-- end of the matrix -->\n"

// writeInto replaces the table in a page.
func writeInto(path, table string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(page), tableBegins)
	_, after, found := strings.Cut(rest, tableEnds)
	if !found {
		return fmt.Errorf("%s lacks the lines %q and %q", path, tableBegins, tableEnds)
	}
	return os.WriteFile(path, []byte(before+tableBegins+"\n"+table+"\n"+tableEnds+after), 0o644)
}
