package nodes

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// Kafka is the comparison.System of Apache Kafka, with combined broker and controller nodes.
type Kafka struct {
	tools   *kafka.Tools
	classes string // the directory of the compiled test/clients/bench
}

// InstallKafka gets Kafka, unless the cache directory has it, and compiles the program with its producers.
func InstallKafka(ctx context.Context, cache string) (Kafka, error) {
	place, err := install.NewPlace(cache)
	if err != nil {
		return Kafka{}, err
	}
	tools, err := kafka.Install(ctx, place)
	if err != nil {
		return Kafka{}, err
	}
	classes, err := tools.Compile(ctx, place, filepath.Join(place.Sources, "bench"), "bench-classes")
	return Kafka{tools: tools, classes: classes}, err
}

// Producers returns the command line of a program for load.Options, with the producers of Kafka's Java client.
func (k Kafka) Producers(bootstrap []string, s comparison.Shape) []string {
	return append(k.tools.Java("1g", k.classes), "PipedProducers", strings.Join(bootstrap, ","), s.Topic,
		strconv.Itoa(s.Producers), strconv.FormatInt(comparison.Linger.Milliseconds(), 10))
}

// Describe says which release it is.
func (k Kafka) Describe(context.Context) (report.System, error) {
	release, err := k.tools.Release()
	return report.System{
		Name: "Kafka", Version: release, JIT: true, Role: report.Baseline,
		About: "combined nodes (KRaft) with defaults and 1 GiB of heap each: a record is in the page cache of every node " +
			"that acknowledges it",
	}, err
}

// Cluster makes nodes on formatted directories.
func (k Kafka) Cluster(ctx context.Context, layout comparison.Layout) (comparison.Cluster, error) {
	prepare := cluster.Kafka
	if layout == comparison.OneNode {
		prepare = cluster.OneKafka
	}
	c, err := prepare(ctx, k.tools, KafkaSettings()...)
	if err != nil {
		return nil, err
	}
	return Of(c), nil
}

// KafkaSettings returns promptCleanup, in effect from the start instead of after half a minute, and then more settings.
func KafkaSettings(more ...string) []string {
	return slices.Concat(promptCleanup(), []string{"log.initial.task.delay.ms=1000"}, more)
}

// Node starts a single node.
func (k Kafka) Node(ctx context.Context, security comparison.Security) (comparison.Node, error) {
	one, err := cluster.OneKafka(ctx, k.tools, KafkaSettings(settingsOf(security)...)...)
	if err != nil {
		return nil, err
	}
	return startSingle(ctx, Of(one), security)
}
