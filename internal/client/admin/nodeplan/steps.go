package nodeplan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// MoveOptions returns the options with which package rebalance carries out a step.
func (p *Plan) MoveOptions(c *client.Cluster, st *Step, bytesPerSecond int64) rebalance.Options {
	o := rebalance.Options{Cluster: c, Out: io.Discard, BytesPerSecond: bytesPerSecond}
	if st.Action == Drain {
		o.OnlyEmpty, o.Empty, o.Successors = true, []model.NodeID{model.NodeID(st.Node)}, []model.NodeID{model.NodeID(p.successor)}
	}
	return o
}

// CheckCordon fails if the cluster would refuse or ignore the plan's Cordon step. A drain goes on without that step, and
// with a note.
func (p *Plan) CheckCordon(ctx context.Context, c *client.Cluster) error {
	st := p.Find(Cordon)
	if st == nil {
		return nil
	}
	err := st.checkCordon(ctx, c)
	if err == nil || !p.cordonOptional {
		return err
	}
	p.Note("node %d will still get new partitions: %v", st.Node, err)
	p.Steps = slices.DeleteFunc(p.Steps, func(s Step) bool { return s.Action == Cordon })
	return nil
}

// SetCordon executes a Cordon or Uncordon step.
func (st *Step) SetCordon(ctx context.Context, c *client.Cluster) error {
	return st.alterCordon(ctx, c, false)
}

func (st *Step) alterCordon(ctx context.Context, c *client.Cluster, validateOnly bool) error {
	alter, value := c.AlterBrokerConfigs, ""
	if validateOnly {
		alter = c.ValidateAlterBrokerConfigs
	}
	if st.Action == Cordon {
		value = settings.AllLogDirs
	}
	// An empty value, unlike none, also overrides a cordon of all nodes.
	answers, err := alter(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: settings.CordonedLogDirs, Value: &value}}, st.Node)
	for _, a := range answers {
		if a.Err != nil {
			return fmt.Errorf("%w: %s", a.Err, a.ErrMessage)
		}
	}
	return err
}

// errNoCordon means that the cluster has no cordons.
var errNoCordon = errors.New("cordoning needs metadata.version 32 (chronik cluster upgrade), or Apache Kafka 4.3")

// checkCordon returns errNoCordon if a cordon step would be refused or ignored.
func (st *Step) checkCordon(ctx context.Context, c *client.Cluster) error {
	// Older releases of Kafka store any setting, so it has to be one that the node lists.
	described, err := c.DescribeBrokerConfigs(ctx, st.Node)
	if err != nil {
		return fmt.Errorf("describe the settings of node %d: %w", st.Node, err)
	}
	known := func(c kadm.Config) bool { return c.Key == settings.CordonedLogDirs && !c.Sensitive }
	if len(described) > 0 && described[0].Err == nil && !slices.ContainsFunc(described[0].Configs, known) {
		return errNoCordon
	}
	if err = st.alterCordon(ctx, c, true); errors.Is(err, kerr.InvalidConfig) {
		return errNoCordon
	}
	return err
}
