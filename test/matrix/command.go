package matrix

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/matrix/libraries"
)

// options holds the flags of a run, and what all its trials share.
type options struct {
	server, cache, logs, page string
	target                    string
	clientNames, eventNames   string
	parallel, kafkaRuns       int
	resume, dedicated         bool

	tools  *toolchain.Tools
	report *checks.Report
}

// Run runs the cells of a command line. It returns the exit code: 1 if a cell counts against the target or an event could not be
// brought about, and 2 if nothing could be checked.
func Run(ctx context.Context, args []string) int {
	o := &options{report: checks.NewReport(os.Stdout)}
	set := flag.NewFlagSet("matrix", flag.ExitOnError)
	set.StringVar(&o.server, "server", "bin/chronik-server", "the chronik-server to start, with chronik beside it")
	set.StringVar(&o.target, "target", "chronik", "chronik or kafka")
	set.StringVar(&o.clientNames, "clients", "", "clients to run, by comma, as sarama or sarama-1.45.2 or sarama-1.45.2-idempotent (empty: all)")
	set.StringVar(&o.eventNames, "events", "", "events to run, by comma (empty: all): "+strings.Join(eventNames(), ", "))
	set.BoolVar(&o.dedicated, "dedicated", false, "give the three brokers of every event three dedicated controllers")
	set.IntVar(&o.parallel, "parallel", 2, "how many events run side by side")
	set.IntVar(&o.kafkaRuns, "kafka-runs", 3, "how often a cell that fails is tried on Kafka, until it fails there as badly")
	set.StringVar(&o.cache, "cache", ".cache/interop", "directory that keeps what is installed")
	set.StringVar(&o.logs, "logs", ".cache/matrix", "directory for the logs of each event's steps, nodes and clients")
	set.BoolVar(&o.resume, "resume", false, "run only the cells that have no result in -logs, which has a JSON file for each event and system")
	set.StringVar(&o.page, "page", "", "page whose table is replaced, such as docs/applications/clients.md")
	_ = set.Parse(args) // or it exits
	began := time.Now()
	if err := o.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		return 2
	}
	return min(o.report.Summary(time.Since(began)), 1)
}

func (o *options) run(ctx context.Context) error {
	subjects, err := choose("client", allSubjects(), o.clientNames, func(s subject) []string { return []string{s.id(), s.ID(), s.Name} })
	chosen, other := choose("event", events(), o.eventNames, func(e event) []string { return []string{e.name} })
	if err := errors.Join(err, other); err != nil {
		return err
	}
	if o.target != "chronik" && o.target != "kafka" || o.parallel < 1 {
		return errors.New("-target is chronik or kafka, and -parallel at least 1")
	}
	if o.dedicated {
		o.logs = filepath.Join(o.logs, "dedicated") // so that -resume does not mix the results
	}
	if err := o.install(ctx, subjects); err != nil {
		return err
	}
	columns := make([]column, len(chosen))
	var running errgroup.Group
	running.SetLimit(o.parallel)
	for i, e := range chosen {
		e.dedicated = e.dedicated || o.dedicated
		running.Go(func() error {
			if ctx.Err() == nil {
				columns[i] = column{e, o.runEvent(ctx, e, subjects)}
			}
			return ctx.Err()
		})
	}
	if err := running.Wait(); err != nil {
		return err
	}
	text := table(subjects, columns)
	fmt.Printf("\n%s\nThe logs are in %s.\n", text, o.logs)
	if o.page == "" {
		return nil
	}
	return writeInto(o.page, text)
}

func eventNames() (names []string) {
	for _, e := range events() {
		names = append(names, e.name)
	}
	return names
}

// allSubjects returns each library with its defaults, and also made idempotent unless that is its default.
func allSubjects() (all []subject) {
	for _, l := range libraries.All() {
		all = append(all, subject{Library: l})
		if l.Idempotence && !l.IdempotentByDefault() {
			all = append(all, subject{Library: l, idempotent: true})
		}
	}
	return all
}

// choose returns the items that have one of the listed names, or all for an empty list.
func choose[T any](kind string, all []T, list string, names func(T) []string) ([]T, error) {
	if list == "" {
		return all, nil
	}
	wanted := strings.Split(list, ",")
	for _, name := range wanted {
		if !slices.ContainsFunc(all, func(item T) bool { return slices.Contains(names(item), name) }) {
			return nil, fmt.Errorf("there is no %s %q", kind, name)
		}
	}
	return slices.DeleteFunc(all, func(item T) bool {
		return !slices.ContainsFunc(names(item), func(name string) bool { return slices.Contains(wanted, name) })
	}), nil
}

// install gets Kafka and the subjects' programs.
func (o *options) install(ctx context.Context, subjects []subject) (err error) {
	if o.logs, err = filepath.Abs(o.logs); err != nil {
		return err
	}
	place, err := install.NewPlace(o.cache)
	if err != nil {
		return err
	}
	o.tools = &toolchain.Tools{Place: place}
	for i := range subjects {
		if i > 0 && subjects[i-1].ID() == subjects[i].ID() {
			subjects[i].program = subjects[i-1].program
		} else if subjects[i].program, err = subjects[i].Install(ctx, o.tools); err != nil {
			return err
		}
	}
	return toolchain.InstallKafka(ctx, o.tools)
}

// runEvent returns an event's cells, and reports those that count against the target.
func (o *options) runEvent(ctx context.Context, e event, subjects []subject) map[string]cell {
	onKafka := o.target == "kafka"
	subjects = slices.DeleteFunc(slices.Clone(subjects), func(s subject) bool {
		return e.transactions && (!s.Transactions || s.idempotent) || e.idempotence && !s.idempotent && !s.IdempotentByDefault()
	})
	if len(subjects) == 0 || onKafka && e.onlyChronik {
		return nil
	}
	cells := map[string]cell{}
	for id, r := range o.results(ctx, setup{e, onKafka, 1}, subjects) {
		cells[id] = cell{result: *r}
	}
	// Many faults of clients are races, which one run on Kafka may miss.
	for run := 1; run <= o.kafkaRuns && !onKafka && !e.onlyChronik; run++ {
		open := slices.DeleteFunc(slices.Clone(subjects), func(s subject) bool { return !cells[s.id()].countsAgainst() })
		again := o.results(ctx, setup{e, true, run}, open)
		for _, s := range open {
			c, r := cells[s.id()], again[s.id()]
			if r != nil && (c.onKafka == nil || len(r.Faults) > 0) {
				cells[s.id()] = cell{c.result, r}
			}
		}
	}
	for _, s := range subjects {
		c := cells[s.id()]
		if len(c.Faults) == 0 {
			continue
		}
		reported := checks.Result{Suite: e.name, Check: s.id() + ": " + c.describe()}
		for _, f := range c.Faults {
			if c.countsAgainst() {
				reported.Err = errors.Join(reported.Err, fmt.Errorf("%s: %s", f, f.Detail))
			}
		}
		o.report.Add(reported)
	}
	return cells
}
