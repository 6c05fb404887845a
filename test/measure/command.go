package measure

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
	"github.com/chronik/chronik/test/measure/guard"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// scenario is a row of the table of scenarios.
type scenario struct {
	name, what string
	// flags declares the scenario's flags, and returns the measurement that they configure.
	flags func(*flag.FlagSet) measurement
	// help is printed after the flags.
	help string
}

// measurement is a scenario with the values of its flags.
type measurement interface {
	// Check validates the flags. It is called once, before Run.
	Check() error
	Run(context.Context, *harness.Env) error
}

func scenarios() []scenario {
	return []scenario{
		{"figures", "start, idle memory and CPU, connections and commits, of one node and of three", figuresFlags, ""},
		{"figures-schemas", "the schema registry, and the validation of records", schemasFlags, ""},
		{"figures-many", "three nodes with 10,000 partitions, three replicas each", manyFlags, ""},
		{"first-record", "a new test cluster's first record, beside Kafka's embedded cluster (needs root)", firstRecordFlags, ""},
		{"metadata", "the metadata of 1,000,000 partitions, in this process", metadataFlags, ""},
		{"failover", "how long clients wait when a node dies, is paused or restarts", failoverFlags, ""},
		{"outages", "how long clients wait while dedicated controllers are away, beside Kafka (needs root)", outagesFlags, ""},
		{"large", "30 nodes that lose a rack, restart in turn and are balanced, under load", largeFlags, ""},
		{"distant", "three nodes with 2 ms and with 40 ms between them (needs root)", distantFlags, ""},
		{"catchup", "how fast a returning follower catches up, and the latency meanwhile", catchupFlags, ""},
		{"stress", "three nodes under extreme loads, or tiered storage beside Kafka's", stressFlags, stressHelp()},
		{"mirroring", "a mirror beside MirrorMaker 2, from the same Kafka", mirroringFlags, ""},
		{"mirroring-idle", "what an idle mirror exchanges with its source, and how soon it follows a change", idleMirrorFlags, ""},
		{"retries", "what failing records cost a share group with back-off, and an outage of its consumer", retriesFlags, ""},
		{"operator", "the commands of chronik, and topic grep over 10 million records", operatorFlags, ""},
		{"profile", "what a batch costs three nodes, and in which functions", profileFlags, profileExamples},
		{"guard", "the Go benchmarks, compared with those of another commit", guardFlags, guardExamples},
	}
}

// Exit codes.
const (
	exitFailed  = 1
	exitInvalid = 2 // the command line is wrong, or guard could not compare
)

func find(name string) (scenario, bool) {
	for _, s := range scenarios() {
		if s.name == name {
			return s, true
		}
	}
	return scenario{}, false
}

// IsScenario reports whether a scenario has the name.
func IsScenario(name string) bool {
	_, found := find(name)
	return found
}

// List prints a line for each scenario.
func List(out io.Writer) {
	for _, s := range scenarios() {
		fmt.Fprintf(out, "  %-15s  %s\n", s.name, s.what)
	}
}

// Run runs the scenario that the first argument names, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	if len(args) == 0 || slices.Contains([]string{"--help", "-help", "-h", "help"}, args[0]) {
		fmt.Print("Measures chronik.\n\nUsage:\n  go run ./test measure SCENARIO [flags]\n\nScenarios:\n")
		List(os.Stdout)
		return 0
	}
	s, found := find(args[0])
	if !found {
		fmt.Fprintf(os.Stderr, "measure: there is no scenario %q; there are:\n\n", args[0])
		List(os.Stderr)
		return exitInvalid
	}
	c, err := s.parse(flag.NewFlagSet(s.name, flag.ExitOnError), args[1:])
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", s.name, err)
		return exitInvalid
	}
	c.env.Heading = heading(ctx, args)
	if err := c.run(ctx, os.Stdout, os.Stderr); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", s.name, err)
		if errors.Is(err, guard.ErrNotCompared) {
			return exitInvalid
		}
		return exitFailed
	}
	return 0
}

// commandLine is a parsed and valid command line.
type commandLine struct {
	measurement measurement
	env         harness.Env
	tableFile   string
	block       block
}

func (s scenario) parse(set *flag.FlagSet, args []string) (*commandLine, error) {
	c := &commandLine{measurement: s.flags(set), block: block{page: performancePage, args: append([]string{s.name}, args...)}}
	set.StringVar(&c.env.Server, "server", "bin/chronik-server", "the `chronik-server` to measure")
	set.StringVar(&c.env.Cache, "cache", ".cache/interop", "the `directory` that keeps what is installed")
	set.BoolVar(&c.env.Keep, "keep", false, "keep the nodes' directories and logs, as after a failure")
	set.StringVar(&c.tableFile, "table", "", "a `file` for a copy of the results, in Markdown")
	set.StringVar(&c.block.name, "block", "", "the `name` of a block in "+performancePage+", which a successful run replaces")
	least := set.Duration("jvm-warm-up", warmup.DefaultMin, "how long new JVMs under measurement are warmed at least")
	most := set.Duration("jvm-warm-up-max", 0, "when its warm-up ends without having settled (0: after three times the least)")
	set.Usage = func() {
		fmt.Fprintf(set.Output(), "%s measures %s.\n\nFlags:\n", s.name, s.what)
		set.PrintDefaults()
		fmt.Fprint(set.Output(), s.help)
	}
	if err := set.Parse(args); err != nil {
		return nil, err
	}
	c.env.WarmUp = warmup.AtLeast(*least)
	c.env.WarmUp.Max = cmp.Or(*most, c.env.WarmUp.Max)
	if *least < 0 || c.env.WarmUp.Max < *least {
		return nil, errors.New("-jvm-warm-up must be between 0 and -jvm-warm-up-max")
	}
	return c, c.measurement.Check()
}

// run measures. The results so far are printed and saved even if the measurement fails, but the manual gets only complete ones.
func (c *commandLine) run(ctx context.Context, out, progress io.Writer) error {
	if c.block.name != "" {
		if err := c.block.prepare(ctx, c.env.Server); err != nil {
			return fmt.Errorf("-block %s: %w", c.block.name, err)
		}
	}
	var results bytes.Buffer
	tables := &table.Collector{Writer: io.MultiWriter(out, &results)}
	c.env.Out = tables
	c.env.Progress = progress
	began := time.Now()
	fmt.Fprint(c.env.Out, c.env.Heading)
	err := c.measurement.Run(ctx, &c.env)
	ending := "Finished"
	if err != nil {
		ending = "FAILED"
	}
	fmt.Fprintf(c.env.Out, "%s after %.0f s, load average %s.\n", ending, time.Since(began).Seconds(), machine.Load())
	if c.block.name != "" && err == nil {
		err = c.block.write(tables.ForManual(), time.Since(began))
	}
	if c.tableFile != "" {
		err = errors.Join(err, os.WriteFile(c.tableFile, results.Bytes(), 0o644))
	}
	return err
}

// heading describes the circumstances of a run. The commit is that of the working directory, from which make builds.
func heading(ctx context.Context, args []string) string {
	commit, err := exec.CommandContext(ctx, "git", "describe", "--always", "--dirty", "--exclude=*").Output()
	if err != nil {
		commit = []byte("unknown") // not a checkout
	}
	m := machine.Describe()
	return fmt.Sprintf("`%s`\n\nCommit %s, %s. %s with %d cores, %s, load average %s.\n\n",
		shellLine(args), bytes.TrimSpace(commit), time.Now().Format(time.DateOnly), m.CPU, m.Cores, m.Kernel, m.LoadStart)
}

// shellLine returns the command that runs this program with the given arguments.
func shellLine(args []string) string {
	var line strings.Builder
	line.WriteString("go run ./test measure")
	for _, arg := range args {
		if arg == "" || strings.ContainsAny(arg, " |*$()[]") {
			arg = "'" + arg + "'"
		}
		line.WriteString(" " + arg)
	}
	return line.String()
}

// listFlag declares a flag whose value is names separated by commas. An empty value gives nil.
func listFlag(set *flag.FlagSet, list *[]string, name, usage string) {
	set.Func(name, usage, func(text string) error {
		*list = nil
		if text != "" {
			*list = strings.Split(text, ",")
		}
		return nil
	})
}
