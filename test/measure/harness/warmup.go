package harness

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// compilerNice is the nice value of JIT compiler threads during a warm-up. Otherwise they share the cores equally with dozens of
// busy threads, and take many times as long.
const compilerNice = -10

// Warm repeats a round of load until the JVMs with the given process ids are warm. A round returns its rate, in any unit.
func (e *Env) Warm(ctx context.Context, pids []int, round func(context.Context) (float64, error)) (warmup.Curve, error) {
	e.Logf("warming the JVMs for %s to %s", e.WarmUp.Min, e.WarmUp.Max)
	if err := reniceCompilers(pids, compilerNice); err != nil {
		e.Logf("the warm-up will be slow, because the compilers' priority cannot be raised: %v", err)
	}
	defer func() { _ = reniceCompilers(pids, 0) }() // lowering it fails only for a thread that has ended
	curve, err := warmup.Run(ctx, warmup.Options{
		Rule: e.WarmUp, Round: round, Compilation: warmup.JVMs(pids...),
		Progress: func(p warmup.Point) { e.Logf("warm-up %s", p) },
	})
	if err != nil {
		return curve, fmt.Errorf("warm up: %w", err)
	}
	return curve, nil
}

// reniceCompilers sets the nice value of the compiler threads of HotSpot processes on Linux.
func reniceCompilers(pids []int, nice int) (err error) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is valid
		for _, dir := range threads {
			name, _ := os.ReadFile(filepath.Join(dir, "comm")) // a thread that has ended has no name
			id, _ := strconv.Atoi(filepath.Base(dir))
			if strings.Contains(string(name), " CompilerThre") { // Linux keeps 15 bytes of a name
				err = cmp.Or(err, syscall.Setpriority(syscall.PRIO_PROCESS, id, nice))
			}
		}
	}
	return err
}

// PIDs returns the process ids of the running nodes.
func (c *Cluster) PIDs() []int {
	var pids []int
	for _, n := range c.Running() {
		pids = append(pids, n.PID())
	}
	return pids
}
