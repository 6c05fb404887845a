package measure

import (
	"flag"

	"github.com/chronik/chronik/test/measure/guard"
)

const guardExamples = `
Examples:
  go run ./test measure guard -base main                                  all benchmarks of what has changed since main
  go run ./test measure guard -base HEAD -bench 'Produce|Commit' -runs 10 before a commit, some of them
  go run ./test measure guard -base HEAD~3 -packages ./internal/log/storage   one package against three commits ago

Exit status: 0 no regression, 1 a benchmark is slower or allocates more, 2 the comparison failed.
`

// guardFlags configures the scenario guard, which fails if a Go benchmark is slower or allocates more than at a commit.
func guardFlags(set *flag.FlagSet) measurement {
	o := &guard.Options{}
	set.StringVar(&o.Base, "base", "", "the `commit` to compare with")
	set.StringVar(&o.Packages, "packages", "./internal/...", "the `packages` whose benchmarks are run")
	set.StringVar(&o.Bench, "bench", ".", "a `regexp` of benchmarks, as go test takes it")
	set.IntVar(&o.Runs, "runs", 6, "how often each benchmark is run in each tree")
	set.StringVar(&o.Length, "benchtime", "100ms", "duration of each run, or its iterations (100x)")
	set.BoolVar(&o.Same, "same", false, "also run packages that have not changed, to see the noise")
	return o
}
