// Package large measures a cluster of many real nodes in three racks: idle, and under load while a rack is lost, all nodes
// restart in turn, and replicas move. A run fails if a record is lost or duplicated, or if the cluster does not recover.
package large

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Options are the scenario's flags.
type Options struct {
	Phases                          []string // nil means all
	Nodes, Partitions, Rate, Trials int
	Chronik                         string // the path of the command line
	Profiles                        string // a directory, or empty
}

// idlePhase comes before the load starts.
const idlePhase = "idle"

// phase is something that happens under load. It begins and ends with all replicas in sync.
type phase struct {
	name string
	do   func(*run, context.Context) error
}

func phases() []phase {
	return []phase{
		{"rack", func(r *run, ctx context.Context) error { return r.loseRack(ctx, false) }},
		{"controller-rack", func(r *run, ctx context.Context) error { return r.loseRack(ctx, true) }},
		{"restart", (*run).restartAll},
		{"balance", (*run).balance},
	}
}

// PhaseNames returns the names of the phases, in the order in which they run.
func PhaseNames() []string {
	names := []string{idlePhase}
	for _, p := range phases() {
		names = append(names, p.name)
	}
	return names
}

func (o *Options) wants(phase string) bool {
	return o.Phases == nil || slices.Contains(o.Phases, phase)
}

// Check validates the options.
func (o *Options) Check() error {
	for _, name := range o.Phases {
		if !slices.Contains(PhaseNames(), name) {
			return fmt.Errorf("-phases: there is no phase %q; there are: %s", name, strings.Join(PhaseNames(), ", "))
		}
	}
	const roundSecondsMax = 30
	switch {
	case o.Nodes < 2*cluster.Size:
		return errors.New("-nodes must be at least 6, so that replicas can move within a rack")
	case o.Partitions < o.Nodes || o.Partitions%2 != 0:
		return errors.New("-partitions must be at least -nodes, and even: two clients have half of them each")
	case o.Rate*roundSecondsMax < o.Partitions:
		return fmt.Errorf("-rate must give each partition a record every %d s", roundSecondsMax)
	case o.Trials < 1:
		return errors.New("-trials must be at least 1")
	}
	return nil
}
