package measure

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// firstRecord runs clients/testkit/FirstRecord.java, which starts test clusters and times their first records.
type firstRecord struct {
	runs int
	java []string              // the command line, up to the program's own flags
	rows map[string]*table.Row // by the program's name for a cluster
}

func firstRecordFlags(set *flag.FlagSet) measurement {
	f := &firstRecord{rows: map[string]*table.Row{}}
	set.IntVar(&f.runs, "runs", 5, "how often each figure is taken")
	return f
}

func (f *firstRecord) Check() error {
	if f.runs < 1 {
		return errors.New("-runs must be at least 1")
	}
	return nil
}

func (f *firstRecord) Run(ctx context.Context, env *harness.Env) error {
	release, err := f.install(ctx, env)
	if err != nil {
		return err
	}
	results := table.New("The first record of a test's cluster")
	results.Notef("Runs of each figure: %d", f.runs)
	defer results.Print(env.Out)
	var clusters []string
	for _, size := range [][2]string{{"1", "one node"}, {"3", "three nodes"}} {
		for _, system := range [][2]string{{"kafka", "Kafka " + release}, {"memory", "chronik"}, {"disk", "chronik `--on-disk`"}} {
			name := system[0] + ":" + size[0]
			clusters, f.rows[name] = append(clusters, name), results.Row(system[1]+", "+size[1])
		}
	}
	for _, name := range slices.Repeat(clusters, f.runs) {
		env.Logf("%s in a new JVM", name)
		if err := f.inJVM(ctx, "new JVM", 0, 1, name); err != nil {
			return err
		}
	}
	env.Logf("all in one JVM, after a warm-up of %v", env.WarmUp.Min)
	return f.inJVM(ctx, "warm JVM", env.WarmUp.Min, f.runs, clusters...)
}

// install gets the kit, compiles the program, and returns Kafka's version.
func (f *firstRecord) install(ctx context.Context, env *harness.Env) (string, error) {
	place, err := install.NewPlace(env.Cache)
	if err != nil {
		return "", err
	}
	kit, err := kafka.InstallTestKit(ctx, place)
	if err := errors.Join(err, place.Need(ctx, "ip", "iproute2")); err != nil {
		return "", err
	}
	classes, err := kit.Compile(ctx, place, filepath.Join(place.Sources, "testkit"), "testkit-classes")
	if err != nil {
		return "", err
	}
	// The kit listens on all interfaces, whatever its settings say. So the program gets a network that has only loopback.
	isolated := []string{"unshare", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}
	f.java = slices.Concat(isolated, kit.Java("2g", classes), []string{"FirstRecord", env.Server})
	return kit.Release()
}

// inJVM runs the program once, and adds its times to the columns that begin with kind.
func (f *firstRecord) inJVM(ctx context.Context, kind string, warmUp time.Duration, runs int, clusters ...string) error {
	args := slices.Concat(f.java, []string{strconv.FormatInt(warmUp.Milliseconds(), 10), strconv.Itoa(runs)}, clusters)
	out, err := command.Run(ctx, command.Line{Name: "FirstRecord", Args: args, Limit: warmUp + time.Duration((runs+1)*len(clusters))*time.Minute})
	if err != nil {
		return err
	}
	if out.Code != 0 {
		return fmt.Errorf("FirstRecord: exit code %d\n%s", out.Code, command.Tail(out.Stderr))
	}
	for line := range strings.Lines(out.Stdout) {
		var name string
		var acknowledged, read float64
		if _, err := fmt.Sscan(line, &name, &acknowledged, &read); err != nil || f.rows[name] == nil {
			return fmt.Errorf("FirstRecord has printed %q", line)
		}
		f.rows[name].Add(kind+": acknowledged, ms", acknowledged).Add(kind+": read, ms", read)
	}
	return nil
}
