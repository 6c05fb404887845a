package kafka

import (
	"context"
	"path/filepath"

	"github.com/chronik/chronik/internal/tools/nodes/install"
)

// TieredSettings returns the settings with which brokers tier to a directory. Kafka ships no store, so this installs the
// one of its own tests.
func TieredSettings(ctx context.Context, p *install.Place, dir string) (map[string]string, error) {
	plugin, err := installJars(ctx, p, "tiered", "kafka-tiered", "")
	if err != nil {
		return nil, err
	}
	return map[string]string{
		"remote.log.storage.system.enable":                     "true",
		"remote.log.storage.manager.class.name":                "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.storage.manager.class.path":                filepath.Join(plugin.jars, "*"),
		"rsm.config.dir":                                       dir,
		"remote.log.metadata.manager.listener.name":            "PLAINTEXT",
		"rlmm.config.remote.log.metadata.topic.num.partitions": "1",
		"remote.log.manager.task.interval.ms":                  "1000",
		"log.initial.task.delay.ms":                            "1000",
	}, nil
}
