package catchup

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

const (
	// The absent node misses everything of the topic bulk. A client produces to the topic live all the time.
	bulk, live = "bulk", "live"
	absent     = 3
	// phase is how long the client's latency is measured in a steady state, and pauseLength how long the node is paused.
	phase       = 10 * time.Second
	pauseLength = 5 * time.Second
)

// Run measures, and returns the exit code.
func Run(ctx context.Context, args []string) int {
	set := flag.NewFlagSet("catchup", flag.ExitOnError)
	server := set.String("server", "bin/chronik-server", "the chronik-server to measure")
	gib := set.Float64("gib", 10, "how much the node misses, in GiB")
	_ = set.Parse(args) // or it exits
	if err := measure(ctx, *server, int64(*gib*(1<<30)), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "catchup:", err)
		return 1
	}
	return 0
}

func measure(ctx context.Context, server string, bytes int64, out io.Writer) (err error) {
	c, err := cluster.Chronik(server)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close(err != nil)) }()
	if err := c.Start(ctx, 1, 2, 3); err != nil {
		return err
	}
	v, err := cluster.NewView(c)
	if err != nil {
		return err
	}
	defer v.Close()
	w, err := newWriter(ctx, c.Addrs())
	if err != nil {
		return err
	}
	defer w.close()
	nodes := []int{1, 2, 3}
	for _, topic := range []string{bulk, live} {
		if _, err := v.AwaitTopic(ctx, topic, nodes, cluster.FullISR); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "load average %s\n", machine.Load())
	w.start()
	r := run{ctx: ctx, out: out, c: c, v: v, w: w}
	err = r.steps(bytes)
	return errors.Join(err, w.stop(), r.readBack())
}
