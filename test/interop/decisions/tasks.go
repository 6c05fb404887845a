package decisions

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// taskCosts are what assignments are compared by; less is better. Those before coldActives must
// be no worse in any group. The others depend on how ties fall, and must be no worse in sum.
type taskCosts [taskCostsEnd]int

const (
	activeSpread = iota
	activesMoved
	copiesLacking
	coldActives
	coldCopies
	taskSpread
	statefulSpread
	taskCostsEnd
)

var taskCostNames = [taskCostsEnd]string{
	"spread of active tasks", "active tasks moved", "copies lacking", "active tasks without their state", "copies built anew",
	"spread of all tasks", "spread of active tasks with state",
}

// RunStreamsTasks gives the same groups to our task assignor and to Kafka's. It needs no broker.
func RunStreamsTasks(s *harness.Suite) {
	lives := 100
	if s.Options.Long {
		lives = 1000
	}
	groups := drawTaskGroups(lives)
	var ours, theirs taskCosts
	s.Check(fmt.Sprintf("none of %d groups is less even or sticky than with Kafka's StickyTaskAssignor", len(groups)), func(c *harness.Check) {
		for i, answer := range askKafkasTaskAssignor(c, groups) {
			our, their := costsOfTasks(groups[i], tasks.Assign(groups[i])), costsOfTasks(groups[i], answer)
			for cost, name := range taskCostNames {
				// An uneven assignment saves moves.
				if cost < coldActives && our[cost] > their[cost] && (cost != activesMoved || their[activeSpread] <= 1) {
					c.Failf("%s: %d, Kafka %d, in %s", name, our[cost], their[cost], taskQuestion(groups[i]))
				}
				ours[cost] += our[cost]
				theirs[cost] += their[cost]
			}
		}
	})
	for cost, name := range taskCostNames {
		s.Check(fmt.Sprintf("%s: %d, Kafka %d", name, ours[cost], theirs[cost]), func(c *harness.Check) {
			c.Equal("worse than Kafka", ours[cost] > theirs[cost], false)
		})
	}
}

// drawTaskGroups follows groups in which processes come and go, and topics grow.
func drawTaskGroups(lives int) (all []tasks.Group) {
	random := rand.New(rand.NewPCG(1, 1))
	for range lives {
		g := tasks.Group{Standbys: random.IntN(3)}
		for i := range 1 + random.IntN(4) {
			g.Subtopologies = append(g.Subtopologies,
				tasks.Subtopology{ID: fmt.Sprint(i), Tasks: 1 + random.Int32N(24), Stateful: random.IntN(3) > 0})
		}
		for step := range 10 {
			switch event := random.IntN(6); {
			case event == 0:
				g.Subtopologies[0].Tasks += 3
			case event < 3 && len(g.Members) > 0:
				gone := g.Members[random.IntN(len(g.Members))].Process
				g.Members = slices.DeleteFunc(g.Members, func(m tasks.Member) bool { return m.Process == gone })
			default:
				for process := range 1 + random.IntN(2) {
					g.Members = append(g.Members,
						slices.Repeat([]tasks.Member{{Process: fmt.Sprint(2*step + process)}}, 1+random.IntN(3))...)
				}
			}
			if len(g.Members) > 0 {
				all = append(all, g)
			}
			g.Members, g.Subtopologies = slices.Clone(g.Members), slices.Clone(g.Subtopologies)
			for i, held := range tasks.Assign(g) {
				g.Members[i].Previous = held
			}
		}
	}
	return all
}

func costsOfTasks(g tasks.Group, result []tasks.Assignment) (costs taskCosts) {
	stateful, had := map[string]bool{}, map[string][]tasks.Task{}
	for _, s := range g.Subtopologies {
		costs[copiesLacking] += int(s.Tasks)
		stateful[s.ID] = s.Stateful
		if s.Stateful {
			costs[copiesLacking] += int(s.Tasks) * g.Standbys
		}
	}
	for _, m := range g.Members {
		had[m.Process] = append(had[m.Process], slices.Concat(m.Previous[:]...)...)
	}
	var actives, all []int
	heavy := make([]int, len(g.Members))
	for i, m := range g.Members {
		actives, all = append(actives, len(result[i][tasks.Active])), append(all, result[i].Len())
		_, lost := m.Previous.Split(result[i])
		costs[activesMoved] += len(lost[tasks.Active])
		costs[copiesLacking] -= result[i].Len()
		for role, t := range result[i].All {
			if stateful[t.Subtopology] && role == tasks.Active {
				heavy[i]++
			}
			if stateful[t.Subtopology] && !slices.Contains(had[m.Process], t) {
				costs[coldCopies]++
				if role == tasks.Active {
					costs[coldActives]++
				}
			}
		}
	}
	costs[activeSpread], costs[taskSpread] = slices.Max(actives)-slices.Min(actives), slices.Max(all)-slices.Min(all)
	costs[statefulSpread] = slices.Max(heavy) - slices.Min(heavy)
	return costs
}

// taskQuestion is a group as Tasks.java reads it.
func taskQuestion(g tasks.Group) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d;", g.Standbys)
	for _, s := range g.Subtopologies {
		fmt.Fprintf(&b, "%d:%t ", s.Tasks, s.Stateful)
	}
	for _, m := range g.Members {
		b.WriteString(";" + m.Process)
		for _, set := range m.Previous[:tasks.Warmup] {
			b.WriteString("/")
			for _, t := range set {
				fmt.Fprintf(&b, "%s_%d ", t.Subtopology, t.Partition)
			}
		}
	}
	return b.String()
}

func askKafkasTaskAssignor(c *harness.Check, groups []tasks.Group) (answers [][]tasks.Assignment) {
	classes, err := c.Tools.Kafka.Compile(c.Ctx, c.Tools.Place, filepath.Join(c.Tools.Sources, "streams", "assignor"), "tasks-classes")
	c.NoError(err)
	var questions []string
	for _, g := range groups {
		questions = append(questions, taskQuestion(g))
	}
	for answer := range strings.Lines(c.Exec(command.Line{Name: "Tasks", Args: append(c.Tools.Kafka.Java("256m", classes), "Tasks"),
		Stdin: checks.Text(questions)})) {
		var result []tasks.Assignment
		for member := range strings.SplitSeq(answer, ";") {
			var a tasks.Assignment
			for role, list := range strings.Split(member, "/") {
				for word := range strings.FieldsSeq(list) {
					id, partition, _ := strings.Cut(word, "_")
					a[role] = append(a[role], tasks.Task{Subtopology: id, Partition: int32(c.Number(partition))})
				}
				a[role] = tasks.NewSet(a[role])
			}
			result = append(result, a)
		}
		answers = append(answers, result)
	}
	c.Equal("answers", len(answers), len(groups))
	return answers
}
