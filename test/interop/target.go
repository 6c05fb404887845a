package interop

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// onTarget runs do on three new chronik nodes or, with -kafka, on Apache Kafka. Each setting is name=value.
func (s *suiteRun) onTarget(do func(*ownCluster), settings ...string) {
	settings = append([]string{noDelay}, settings...)
	if s.options.kafka == 0 {
		var flags []string
		for _, setting := range settings {
			flags = append(flags, "-o", setting)
		}
		s.onOwnNodes(func(int) []string { return flags }, do)
		return
	}
	var own *ownCluster
	s.check("Apache Kafka starts", func(c *check) {
		started, err := startKafka(c.Ctx, c.suiteRun, settings)
		c.NoError(err)
		view, err := cluster.NewView(started)
		c.NoError(err)
		own = &ownCluster{suiteRun: s.on(started), Cluster: started, view: view}
		own.broker.brokers = len(started.Nodes)
	})
	if own == nil {
		return
	}
	defer own.Cluster.Close(s.options.keep)
	defer own.view.Close()
	do(own)
}

func startKafka(ctx context.Context, s *suiteRun, settings []string) (*cluster.Cluster, error) {
	// Kafka looks for transactions that take too long every ten seconds.
	settings = append(settings, "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000")
	ids, start := []int{1, 2, 3}, cluster.Kafka
	if s.options.kafka == 1 {
		ids, start = ids[:1], cluster.OneKafka
		settings = append(settings, "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
			"transaction.state.log.min.isr=1",
			"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1")
	}
	c, err := start(ctx, s.tools.kafka, settings...)
	if err != nil {
		return nil, err
	}
	if err := c.Start(ctx, ids...); err != nil {
		return nil, errors.Join(err, c.Close(false))
	}
	return c, nil
}
