package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/mirror/follow"
)

// visibleTopicSettings affect clients, but are copied only if they are set on the source's topic itself.
var visibleTopicSettings = []string{
	"message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "min.insync.replicas", "unclean.leader.election.enable",
}

// visibleBrokerSettings affect clients, have no topic-level equivalent, and are never copied.
var visibleBrokerSettings = []string{
	"auto.create.topics.enable", "delete.topic.enable", "group.max.session.timeout.ms", "group.min.session.timeout.ms",
	"num.partitions",
	"offset.metadata.max.bytes", "offsets.retention.minutes", "transaction.max.timeout.ms", "transactional.id.expiration.ms",
}

// layers returns this node's layers of settings, as they apply to a topic without overrides.
func (c *checker) layers() settings.Layers {
	return c.Governing.In(c.Image())
}

// compareTopics compares each topic's settings with those that it would have here.
func (c *checker) compareTopics(ctx context.Context) {
	found, failures := c.Settings(ctx, c.names)
	for _, t := range c.topics {
		c.reportFailure(failures[t.Name],
			requirement{"topics' settings", "DESCRIBE_CONFIGS on the topics", mirrorjob.Problem, "they are not copied"}, t.Name)
		layers := c.layers()
		layers.ReplicationFactor = t.ReplicationFactor
		var skipped map[string]string
		layers.Topic, skipped = follow.Preview(found[t.Name], layers, c.spec.Settings)
		for _, name := range slices.Sorted(maps.Keys(skipped)) {
			c.add(mirrorjob.Warning, kindLeftOut,
				fmt.Sprintf("The setting %.100s is not copied (%.200s)", name, skipped[name]), "", t.Name)
		}
		t.tieredAtSource = found[t.Name].Values()["remote.storage.enable"] == "true"
		t.here, _ = layers.TopicValues() // the preview has only valid settings
		for _, s := range found[t.Name] {
			if _, overridden := c.spec.Settings[s.Name]; overridden || skipped[s.Name] != "" || !slices.Contains(visibleTopicSettings, s.Name) {
				continue
			}
			if local, _ := layers.TopicSetting(s.Name); local.Normalize(local.Value) != local.Normalize(s.Value) {
				c.add(mirrorjob.Warning, kindSettings,
					fmt.Sprintf("%s is %.80s at the source, and would be %s here", s.Name, s.Value, local.Value),
					"this cluster's default applies; if clients rely on the source's value, give it with --set", t.Name)
			}
		}
		if t.tieredAtSource {
			c.add(mirrorjob.Warning, kindSize,
				"Topics are tiered at the source. Their old records are read slowly, and their sizes are estimates", "", t.Name)
		}
	}
}

// compareBrokers compares the settings of one of the source's brokers with this node's.
func (c *checker) compareBrokers(ctx context.Context) {
	var all []kadm.Config
	var err error = kerr.UnsupportedVersion
	if ids := c.described.Brokers.NodeIDs(); len(ids) > 0 && c.apis.HasKey(kmsg.DescribeConfigs.Int16()) {
		var found kadm.ResourceConfigs
		if found, err = c.admin.DescribeBrokerConfigs(ctx, ids[0]); len(found) > 0 {
			all, err = found[0].Configs, found[0].Err
		}
	}
	c.reportFailure(err,
		requirement{"brokers' settings", "DESCRIBE_CONFIGS on the cluster", mirrorjob.Note, "they are not compared"})
	layers := c.layers()
	for _, s := range all {
		value := s.MaybeValue()
		switch local, known := layers.BrokerSetting(s.Key); {
		case value == "":
		case known && slices.Contains(visibleBrokerSettings, s.Key) && local.Value != value:
			c.add(mirrorjob.Warning, kindSettings, "Brokers' settings are not copied, and some differ",
				"set those here that clients rely on",
				fmt.Sprintf("%s (%.80s there, %s here)", s.Key, value, local.Value))
		case s.Source == kmsg.ConfigSourceDefaultConfig:
		case s.Key == "sasl.enabled.mechanisms" && strings.Contains(value, "GSSAPI"):
			c.add(mirrorjob.Note, kindLeftOut, "The source offers Kerberos, and keytabs are not copied",
				"give each node a principal for its host, and the source's sasl.kerberos.principal.to.local.rules")
		case isPlugin(s.Key, value):
			c.add(mirrorjob.Warning, kindLeftOut, "The source's brokers run plug-ins, and chronik runs no Java classes",
				"see whether clients rely on them",
				fmt.Sprintf("%s=%.200s", s.Key, value))
		}
	}
}

// isPlugin reports whether a broker's setting names a class that is not part of Kafka.
func isPlugin(name, value string) bool {
	namesClass := strings.HasSuffix(name, ".class") || strings.HasSuffix(name, ".class.name")
	partOfKafka := strings.HasPrefix(value, "org.apache.kafka.") || strings.HasPrefix(value, "kafka.")
	return namesClass && !partOfKafka
}

const (
	// usualSchemasTopic is where Confluent's registry, Karapace and Redpanda keep their state.
	usualSchemasTopic = "_schemas"
	// problemsMax is how many schemas a finding names.
	problemsMax = 1000
)

// compareSchemas reads both schema registries, and reports the schemas that conflict or cannot be copied.
func (c *checker) compareSchemas(ctx context.Context) {
	if c.spec.NoSchemas {
		return
	}
	from := c.SourceRegistry()
	from.Progress = func(step string, done, total int64) {
		c.progress(mirrorjob.Progress{Step: "schemas: " + step, Done: done, Total: total})
	}
	atSource, err := schemacopy.Read(ctx, from)
	switch {
	case from.OnlyExport && schemacopy.Denied(err):
		c.add(mirrorjob.Warning, kindRights, "The login may not read schemas, so they are not copied",
			"grant it DESCRIBE_CONFIGS on the cluster at the source")
		return
	case err != nil && !errors.Is(err, schemaclient.ErrUnsupported):
		severity := mirrorjob.Problem
		if from.OnlyExport { // the user has named no registry, and the source may have none
			severity = mirrorjob.Warning
		}
		c.add(severity, kindSchemas, fmt.Sprintf("The source's schemas cannot be read (%.300s)", err),
			"check --schema-registry or --schema-topic, and the login in --source-config")
		return
	case err != nil || atSource.Versions() == 0:
		if c.described.Topics.Has(usualSchemasTopic) && c.spec.SchemaTopic != usualSchemasTopic {
			c.add(mirrorjob.Warning, kindSchemas,
				"The source has the topic of a schema registry, whose schemas would not be in this cluster's registry",
				"use --schema-topic "+usualSchemasTopic+" or --schema-registry URL; to keep that registry, use --no-schemas")
		}
		return
	}
	c.result.Schemas = atSource.Versions()
	for _, note := range atSource.Notes {
		c.add(mirrorjob.Warning, kindSchemas, "Not all of the source's registry can be read", "", note)
	}
	local, err := schemacopy.Read(ctx, schemacopy.From{Registry: c.Registry, OnlyExport: true})
	if err != nil {
		c.add(mirrorjob.Warning, kindSchemas, fmt.Sprintf("This cluster's schemas cannot be read (%.300s)", err),
			"run the check again")
		return
	}
	if local.Followed != "" {
		c.add(mirrorjob.Warning, kindSchemas,
			"This cluster's schema registry follows a mirror already, and can follow only one", "use --no-schemas")
		return
	}
	plan := schemacopy.Compare(atSource.Entries, local.Entries, schemacopy.Import)
	if len(plan.Conflicts()) == 0 {
		c.add(mirrorjob.Note, kindSchemas,
			"This cluster's schema registry would follow the source's, and refuse writes until the promotion", "")
	}
	if err := plan.Write(ctx, schemacopy.Writing{Target: c.Registry, DryRun: true}); err != nil {
		c.add(mirrorjob.Problem, kindSchemas,
			fmt.Sprintf("This cluster's registry would not accept the schemas (%.300s)", err), "")
	}
	for _, p := range plan.Problems[:min(len(plan.Problems), problemsMax)] {
		if p.Conflict {
			c.add(mirrorjob.Problem, kindSchemas,
				"This cluster's registry has other schemas with the source's ids or versions, so none would be copied",
				"delete those here permanently, or use --no-schemas", p.String())
		} else {
			c.add(mirrorjob.Problem, kindSchemas, "Some schemas cannot be copied", "correct them at the source", p.String())
		}
	}
}
