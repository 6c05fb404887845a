package harness

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// OnTarget runs do on three new chronik nodes or, with -kafka, on Apache Kafka. Each setting is name=value.
func (s *Suite) OnTarget(do func(*OwnCluster), settings ...string) {
	settings = append([]string{NoRebalanceDelay}, settings...)
	if s.Options.Kafka == 0 {
		var flags []string
		for _, setting := range settings {
			flags = append(flags, "-o", setting)
		}
		s.OnOwnNodes(func(int) []string { return flags }, do)
		return
	}
	var own *OwnCluster
	s.Check("Apache Kafka starts", func(c *Check) {
		started, err := startKafka(c.Ctx, c.Suite, settings)
		c.NoError(err)
		view, err := cluster.NewView(started)
		c.NoError(err)
		own = &OwnCluster{Suite: s.OnCluster(started), Cluster: started, View: view}
		own.Broker.Brokers = len(started.Nodes)
	})
	if own == nil {
		return
	}
	defer own.Cluster.Close(s.Options.Keep)
	defer own.View.Close()
	do(own)
}

func startKafka(ctx context.Context, s *Suite, settings []string) (*cluster.Cluster, error) {
	// By default, Kafka looks for timed-out transactions only every ten seconds.
	settings = append(settings, "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000")
	ids := []int{1, 2, 3}
	start := cluster.Kafka
	if s.Options.Kafka == 1 {
		ids = ids[:1]
		start = cluster.OneKafka
		settings = append(settings, "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
			"transaction.state.log.min.isr=1",
			"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1")
	}
	c, err := start(ctx, s.Tools.Kafka, settings...)
	if err != nil {
		return nil, err
	}
	if err := c.Start(ctx, ids...); err != nil {
		return nil, errors.Join(err, c.Close(false))
	}
	return c, nil
}
