package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/testkit/sim/mistakes"
)

// options are the parsed arguments.
type options struct {
	from, seeds uint64 // seeds [from, from+seeds); unlimited if seeds is 0
	during      time.Duration
	workers     int
	calm, stop  bool
	groups      bool
	tiered      bool

	replays bool
	replay  uint64

	listPlants, remember bool
	sought               []mistakes.Mistake // of -plant or -plants
	plant                string             // the name of the active mistake, within one search
}

const usage = `chronik-sim runs whole clusters in virtual time. A seed decides each cluster's size,
settings, faults and delays, and invariants are checked at every step. It prints
totals, and each violation with its seed.

  go run ./cmd/chronik-sim -seeds 2000               seeds 1 to 2000
  go run ./cmd/chronik-sim -minutes 30 -from 100000  as many as fit in 30 minutes
  go run ./cmd/chronik-sim -groups -seeds 300        different runs, each with a group
  go run ./cmd/chronik-sim -replay 17                print the trace of one seed
  go run ./cmd/chronik-sim -plant list               list the mistakes that can be planted
  go run ./cmd/chronik-sim -plants                   find each of them
  go run ./cmd/chronik-sim -plants -remember         and store the seeds that have found them
  go run ./cmd/chronik-sim -plant vote-not-synced,gap-appended
  go run ./cmd/chronik-sim -plant vote-not-synced -replay 17

-plant and -plants compile chronik's sources, so run them in the repository.

Exit code: 0 no violation (with -plant and -plants: every mistake was found),
1 otherwise, 2 bad arguments or the command could not run.

`

const (
	seedsDefault      = 100
	plantSeedsDefault = 2000 // of each planted mistake
)

// parse parses the arguments. If it returns flag.ErrHelp, it has written the help to log.
func parse(args []string, log io.Writer) (options, error) {
	var o options
	flags := flag.NewFlagSet("chronik-sim", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Uint64Var(&o.seeds, "seeds", seedsDefault,
		fmt.Sprintf("run `N` seeds; with -plant and -plants, at most N for each mistake, and %d if not given", plantSeedsDefault))
	flags.Uint64Var(&o.from, "from", 1, "begin with seed `S`")
	minutes := flags.Float64("minutes", 0, "begin no seed after `M` minutes; without -seeds, run until then")
	flags.IntVar(&o.workers, "workers", runtime.NumCPU(), "run seeds in `W` processes")
	flags.BoolVar(&o.calm, "calm", false, "run without faults")
	flags.BoolVar(&o.groups, "groups", false, "give each run a group with members: a consumer, Streams or share group")
	flags.BoolVar(&o.tiered, "tiered", false, "skip the seeds without an object store; with -plants, also the mistakes that need none")
	flags.BoolVar(&o.stop, "stop", false, "stop at the first violation")
	flags.Uint64Var(&o.replay, "replay", 0, "print the trace of `SEED` with a column for each node, then its result and hash")
	names := flags.String("plant", "", "like -plants, for the mistakes `NAME,NAME`; \"list\" lists the names")
	all := flags.Bool("plants", false, "plant every mistake in turn, and run seeds or its test until it is found")
	flags.BoolVar(&o.remember, "remember", false, "store the seed that finds each mistake in "+mistakes.SeedsFile+"; a search begins with that seed")
	if err := flags.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			flags.SetOutput(log)
			_, _ = io.WriteString(log, usage)
			flags.PrintDefaults()
		}
		return o, err
	}
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	o.replays = given["replay"]
	o.during = time.Duration(*minutes * float64(time.Minute))
	switch {
	case *all && (given["plant"] || o.replays || o.groups):
		return o, errors.New("-plants goes through all mistakes: not with -plant or -replay, nor with -groups")
	case *all:
		o.sought = slices.DeleteFunc(mistakes.Table(), func(m mistakes.Mistake) bool { return o.tiered && !m.Tiered })
	case *names == "list":
		o.listPlants = true
	case given["plant"]:
		for name := range strings.SplitSeq(*names, ",") {
			m, found := mistakes.ByName(name)
			if !found {
				return o, fmt.Errorf("there is no mistake %q to plant; -plant list lists them", name)
			}
			o.sought = append(o.sought, m)
		}
	}
	switch {
	case given["seeds"] && o.seeds == 0:
		return o, errors.New("-seeds: at least 1")
	case len(o.sought) > 0 && !given["seeds"]:
		o.seeds = plantSeedsDefault
	case given["minutes"] && !given["seeds"]:
		o.seeds = 0
	}
	return o, o.check(flags.Args(), given)
}

// check rejects invalid and conflicting arguments.
func (o *options) check(rest []string, given map[string]bool) error {
	switch {
	case len(rest) > 0:
		return fmt.Errorf("%q is no option; -h lists them", rest[0])
	case o.workers < 1:
		return errors.New("-workers: at least 1")
	case given["minutes"] && o.during <= 0:
		return errors.New("-minutes: more than 0")
	case o.tiered && o.groups:
		return errors.New("-tiered: runs with a group have no object store")
	case o.replays && (given["seeds"] || given["from"] || given["minutes"] || o.stop):
		return errors.New("-replay runs one seed: not with -seeds, -from, -minutes or -stop")
	case o.remember && (len(o.sought) == 0 || o.replays):
		return errors.New("-remember stores what a search finds: only with -plant or -plants, and not with -replay")
	case o.replays && len(o.sought) > 1:
		return errors.New("-replay runs with one mistake: give -plant one name")
	case o.replays && len(o.sought) == 1 && o.sought[0].Test != "":
		m := o.sought[0]
		return fmt.Errorf("%s is found by %s of %s, not by a seed", m.Name, m.Test, m.Package)
	}
	return nil
}
