package profile

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/test/measure/harness"
)

// Options is the command line.
type Options struct {
	ShapeName  string
	Changes    Changes
	Seconds    int
	Dir        string
	CountsOnly bool // end the run after its first phase
	Recovery   bool
	// Flags tells which flags were given, because -recovery has other defaults.
	Flags *flag.FlagSet

	// Check derives these fields.
	shape      shape
	length     time.Duration
	recoveries []shape // with Recovery, the loads after which a node is killed

	env *harness.Env // set by Run
}

// Run profiles three nodes, or measures their recovery.
func (o *Options) Run(ctx context.Context, env *harness.Env) error {
	o.env = env
	switch {
	case o.Recovery:
		return measureRecoveries(ctx, *o, env.Out)
	default:
		return run(ctx, *o, env.Out)
	}
}

// Check validates the options. It must be called before Run.
func (o *Options) Check() error {
	var known bool
	if o.shape, known = shapeNamed(o.ShapeName); !known {
		return fmt.Errorf("-shape %s: there is no such shape; there are\n%s", o.ShapeName, ShapeLines())
	}
	if err := o.Changes.apply(&o.shape); err != nil {
		return err
	}
	if o.Recovery {
		if err := o.chooseRecoveries(); err != nil {
			return err
		}
	}
	if o.Seconds < 1 {
		return fmt.Errorf("-seconds %d: it is 1 or more", o.Seconds)
	}
	o.length = time.Duration(o.Seconds) * time.Second
	if o.Dir == "" {
		o.Dir = filepath.Join(".cache", "profile", o.shape.name)
	}
	return nil
}

// chooseRecoveries sets the loads of -recovery, and its default for -seconds.
func (o *Options) chooseRecoveries() error {
	given := map[string]bool{}
	o.Flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if !given["seconds"] {
		o.Seconds = recoverySeconds
	}
	switch {
	case o.CountsOnly || given["out"]:
		return errors.New("-recovery takes no profiles and no counts: leave out -counts and -out")
	case given["shape"]:
		o.recoveries = []shape{o.shape}
	case len(o.Changes) > 0:
		return errors.New("-recovery runs its four loads as they are: name the one to vary with -shape")
	default:
		o.recoveries = recoveryShapes()
	}
	return nil
}

// run profiles a cluster under load, and prints and saves the report.
func run(ctx context.Context, o Options, out io.Writer) (err error) {
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return err
	}
	kept, err := os.Create(filepath.Join(o.Dir, "report.txt"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, kept.Close()) }()
	fmt.Fprint(kept, o.env.Heading)
	out = io.MultiWriter(out, kept)
	fmt.Fprintf(out, "Shape %s: %s.\n\n", o.shape.name, o.shape)
	found, err := profileCluster(ctx, o)
	if err != nil {
		return err
	}
	found.write(out)
	if o.CountsOnly {
		return nil
	}
	return printTops(ctx, o.Dir, out)
}
