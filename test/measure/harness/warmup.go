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

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/warmup"
)

// compilerNice is the nice value of JIT compiler threads during a warm-up. Otherwise they share the cores equally with dozens of
// busy threads, and take many times as long.
const compilerNice = -10

// WarmUp prepares the Driver for a shape. If the nodes are JVMs it warms them up on it, and otherwise the curve is empty.
func (c *Cluster) WarmUp(ctx context.Context, s comparison.Shape) (warmup.Curve, error) {
	if jvms := c.Measured.JVMs(); len(jvms) > 0 {
		c.Driver.Rule, c.Driver.Limit = c.env.WarmUp, c.env.WarmUp.Max
		defer c.env.favourCompilers(jvms)()
	}
	return c.Driver.WarmUp(ctx, s, c.env.logRound)
}

// Warm is the warm-up for work that is no shape. It repeats a round, which returns its rate, until the clusters' JVMs are warm.
func (e *Env) Warm(ctx context.Context, round func(context.Context) (float64, error), clusters ...*Cluster) (warmup.Curve, error) {
	var jvms []int
	for _, c := range clusters {
		jvms = append(jvms, c.Measured.JVMs()...)
	}
	defer e.favourCompilers(jvms)()
	return warmup.Run(ctx, e.WarmUp, round, warmup.JVMs(jvms...), e.logRound)
}

func (e *Env) logRound(p warmup.Point) { e.Logf("warm-up %s", p) }

// favourCompilers gives the JIT compilers of some JVMs compilerNice, until undo is called.
func (e *Env) favourCompilers(pids []int) (undo func()) {
	if err := reniceCompilers(pids, compilerNice); err != nil {
		e.Logf("the warm-up will be slow, because the compilers' priority cannot be raised: %v", err)
	}
	return func() { _ = reniceCompilers(pids, 0) } // lowering it fails only for a thread that has ended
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
