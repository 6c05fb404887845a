package decisions

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/coordinator/group/assignor"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

// assignorCase is a line for test/clients/assignors/Assignments.java, with both answers to it.
// The first byte of a topic's id is its index, and the others are 0.
type assignorCase struct {
	Assignor string
	assignor.Group
	kafka, chronik [][]assignor.Partition
}

// RunAssignors gives the same groups to chronik's assignors and to Kafka's. It needs no broker.
func RunAssignors(s *harness.Suite) {
	lives := 60
	if s.Options.Long {
		lives = 400
	}
	sets := [][]*assignorCase{
		drawAssignorCases("uniform", assignor.Uniform, lives),
		drawAssignorCases("range", assignor.Range, lives),
		drawAssignorCases("simple", assignor.Simple, lives),
	}
	if !s.Check("Kafka's assignors answer", func(c *harness.Check) { askKafkasAssignors(c, slices.Concat(sets...)) }) {
		return
	}
	for _, cases := range sets {
		var kafka, chronik assignmentFaults
		for _, one := range cases {
			kafka.add(one.faults(one.kafka))
			chronik.add(one.faults(one.chronik))
		}
		s.Check(fmt.Sprintf("%s is no worse in any of %d cases: in all %+v, and Kafka's %+v", cases[0].Assignor, len(cases), chronik,
			kafka), func(c *harness.Check) {
			for _, one := range cases {
				k, ours := one.faults(one.kafka), one.faults(one.chronik)
				if k.unread != 0 || ours.unread != 0 || slices.Compare(ours.byWeight(), k.byWeight()) > 0 {
					c.Failf("chronik has %+v, Kafka %+v: %+v", ours, k, *one)
				}
			}
		})
	}
}

func askKafkasAssignors(c *harness.Check, cases []*assignorCase) {
	classes, err := c.Tools.Kafka.Compile(c.Ctx, c.Tools.Place, filepath.Join(c.Tools.Sources, "assignors"), "assignors-classes")
	c.NoError(err)
	var questions strings.Builder
	for _, one := range cases {
		c.NoError(json.NewEncoder(&questions).Encode(one))
	}
	out, err := command.Run(c.Ctx, command.Line{Name: "Assignments", Args: append(c.Tools.Kafka.Java("256m", classes), "Assignments"),
		Stdin: questions.String()})
	c.NoError(err)
	if out.Code != 0 {
		c.Failf("the exit code is %d: %s", out.Code, out.Stderr)
	}
	answers := json.NewDecoder(strings.NewReader(out.Stdout))
	for _, one := range cases {
		c.NoError(answers.Decode(&one.kafka))
	}
}

// assignmentFaults measure an assignment. Less is better.
type assignmentFaults struct {
	unread int // partitions that have subscribers and no member
	idle   int // members of a share group that have no partition
	skewed int // where all have one subscription: how many more members one partition has than another
	uneven int // the sum of the squares of the members' numbers of partitions; for range, topic by topic
	remote int // partitions without a replica in their member's rack
	moved  int // partitions that are new to their member
}

// byWeight orders the faults from most to least serious: a better balance or a nearer replica is worth a move.
func (f assignmentFaults) byWeight() []int {
	return []int{f.idle, f.skewed, f.uneven, f.remote, f.moved}
}

func (f *assignmentFaults) add(o assignmentFaults) {
	*f = assignmentFaults{f.unread + o.unread, f.idle + o.idle, f.skewed + o.skewed, f.uneven + o.uneven, f.remote + o.remote,
		f.moved + o.moved}
}

func (c *assignorCase) faults(assignment [][]assignor.Partition) (f assignmentFaults) {
	read := map[assignor.Partition]int{}
	for m, partitions := range assignment {
		member, counts := c.Members[m], map[byte]int{}
		if len(partitions) == 0 && c.Assignor == "simple" {
			f.idle++
		}
		for _, p := range partitions {
			if !slices.Contains(member.Topics, int(p.Topic[0])) {
				continue // Kafka's simple assignor leaves a member such partitions
			}
			read[p]++
			if c.Assignor == "range" {
				counts[p.Topic[0]]++
			} else {
				counts[0]++
			}
			if racks := c.Topics[p.Topic[0]].Racks; racks != nil && !slices.Contains(racks[p.Index], member.Rack) {
				f.remote++
			}
			if !slices.Contains(member.Current, p) {
				f.moved++
			}
		}
		for _, count := range counts {
			f.uneven += count * count
		}
	}
	mixed := slices.ContainsFunc(c.Members, func(m assignor.Member) bool { return !slices.Equal(m.Topics, c.Members[0].Topics) })
	if readers := slices.Collect(maps.Values(read)); !mixed && readers != nil {
		f.skewed = slices.Max(readers) - slices.Min(readers)
	}
	f.unread = -len(read)
	for t, topic := range c.Topics {
		if slices.ContainsFunc(c.Members, func(m assignor.Member) bool { return slices.Contains(m.Topics, t) }) {
			f.unread += topic.Partitions
		}
	}
	return f
}
