package profile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	pprof "github.com/google/pprof/profile"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// profileForCompiler runs all shapes on three nodes, each for the same time, and writes their merged CPU profile.
func profileForCompiler(ctx context.Context, o Options, out io.Writer) (err error) {
	if o.Dir, err = os.MkdirTemp("", "profile-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.Dir)) }()
	var all []*pprof.Profile
	for _, o.shape = range shapes() {
		fmt.Fprintf(out, "%s, for %s: %s\n", o.shape.name, o.length, o.shape)
		err := withCluster(ctx, o, nil, func(nodes []*cluster.Node, t *traffic) error {
			_, err := t.during(ctx, func() error {
				taken, err := cpuProfiles(ctx, o, nodes)
				all = append(all, taken...)
				return err
			})
			return err
		})
		if err != nil {
			return fmt.Errorf("shape %s: %w", o.shape.name, err)
		}
	}
	merged, err := pprof.Merge(all)
	if err != nil {
		return err
	}
	stripOrigin(merged)
	fmt.Fprintf(out, "%s: %d samples\n", o.PGO, len(merged.Sample))
	return writeProfile(o.PGO, merged)
}

// cpuProfiles takes the CPU profiles of all nodes concurrently.
func cpuProfiles(ctx context.Context, o Options, nodes []*cluster.Node) ([]*pprof.Profile, error) {
	const kind = "cpu"
	if err := profile(ctx, o, nodes, map[string]string{kind: seconds("profile", o.length)}); err != nil {
		return nil, err
	}
	var taken []*pprof.Profile
	for _, n := range nodes {
		p, err := readProfile(profileFile(o.Dir, strconv.Itoa(n.ID), kind))
		if err != nil {
			return nil, err
		}
		taken = append(taken, p)
	}
	return taken, nil
}

// stripOrigin removes paths, build ids and times from a profile. The compiler needs only functions and lines, and the file
// is committed.
func stripOrigin(p *pprof.Profile) {
	for _, m := range p.Mapping {
		m.File = ""
		m.BuildID = ""
		m.KernelRelocationSymbol = ""
	}
	p.Comments = nil
	p.TimeNanos = 0
	p.DocURL = ""
}
