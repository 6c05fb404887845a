package nodes

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// Chronik is the comparison.System of chronik-server.
type Chronik struct {
	Server string // the path of the executable
	Before bool   // it is an earlier build, which gets a column of its own
}

// Describe asks the program for its version.
func (c Chronik) Describe(ctx context.Context) (report.System, error) {
	out, err := command.Run(ctx, command.Line{Args: []string{c.Server, "version"}})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s version: exit code %d: %s", c.Server, out.Code, out.All())
	}
	if err != nil {
		return report.System{}, err
	}
	s := report.System{
		Name: "chronik", Version: strings.TrimSpace(strings.TrimPrefix(out.Stdout, "chronik-server ")),
		Synced: true, About: "nodes with defaults: a record is on the disk of every node that acknowledges it",
	}
	if c.Before {
		s.Name, s.Role = "chronik before", report.Earlier
	}
	if strings.Contains(s.Version, "unknown") || strings.Contains(s.Version, "modified") { // no commit tells such builds apart
		program, err := os.ReadFile(c.Server)
		if err != nil {
			return s, err
		}
		s.Version += fmt.Sprintf(", SHA-256 %.4x", sha256.Sum256(program))
	}
	return s, nil
}

// Cluster makes nodes on empty directories.
func (c Chronik) Cluster(_ context.Context, layout comparison.Layout) (comparison.Cluster, error) {
	prepare := cluster.Chronik
	if layout == comparison.OneNode {
		prepare = cluster.OneChronik
	}
	made, err := prepare(c.Server)
	if err != nil {
		return nil, err
	}
	ConfigureChronik(made)
	return Of(made), nil
}

// Node starts a single node.
func (c Chronik) Node(ctx context.Context, security comparison.Security) (comparison.Node, error) {
	one, err := cluster.OneChronik(c.Server, settingsOf(security)...)
	if err != nil {
		return nil, err
	}
	return startSingle(ctx, Of(one), security)
}

// ConfigureChronik gives prepared chronik nodes promptCleanup, and then more settings, as name=value.
func ConfigureChronik(c *cluster.Cluster, more ...string) {
	var flags []string
	for _, setting := range slices.Concat(promptCleanup(), []string{"delete.topic.grace.ms=0"}, more) {
		flags = append(flags, "-o", setting)
	}
	for _, node := range c.Nodes {
		node.Configure(flags...)
	}
}
