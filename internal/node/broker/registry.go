package broker

import (
	"context"
	"strconv"

	"github.com/chronik/chronik/internal/coordinator"
	schemastore "github.com/chronik/chronik/internal/coordinator/registry"
	"github.com/chronik/chronik/internal/gateway/memory"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/node/registry"
	"github.com/chronik/chronik/internal/node/validate"
	"github.com/chronik/chronik/internal/schema/formats"
	"github.com/chronik/chronik/internal/schema/rest"
)

// listShare is http.max.bytes.per.user divided by the size of a list of schemas, which is in memory several times while it is built.
const listShare = 4

// newRegistry returns the schema registry's state, and the service that answers from it. It is called once the relay is
// built.
func (b *Broker) newRegistry() (*schemastore.Registry, *registry.Service) {
	state := schemastore.New(schemastore.Options{
		Gate: b.partitions.Gate(), Budget: b.budget, Logger: b.logger, Parse: formats.Parse,
		SchemaTextBytes: memory.SchemaTextBytes(b.config.HTTPUserBytesMax),
		Restores:        func() int32 { return controller.Restores(&b.quorum.Applied().Bucket) },
		Seed:            func() uint64 { return uint64(b.quorum.Applied().Mirrors.Producers().First) },
		Open: func(p model.Partition, epoch model.LeaderEpoch) (coordinator.Log, error) {
			return coordinator.OpenLog(b.partitions, model.TopicPartition{Topic: schemastore.Topic, Partition: p}, epoch)
		},
	})
	return state, registry.New(registry.Options{
		Relay: b.relay, Store: state, SubjectRights: b.config.SubjectRights,
		ListBytesMax: int(min(b.config.HTTPUserBytesMax/listShare, rest.ResponseBytesMax)),
		Access:       func() registry.Access { return b.handler },
		CreateTopic:  func(ctx context.Context) error { return b.createInternalTopic(ctx, new(b.schemasTopic())) },
	})
}

// newValidator returns the validator of topics that check their records.
func (b *Broker) newValidator() *validate.Validator {
	return validate.New(b.registry.Transport, b.logger).KeepingSchemas(memory.SchemaTextBytes(b.config.HTTPUserBytesMax))
}

// schemasTopic is replicated as __transaction_state is. Its segments are small, since the last is never compacted.
func (b *Broker) schemasTopic() coordinator.Topic {
	t := b.config.Transactions
	configs := stateConfigs(16<<20, t.StateMinISR)
	configs["max.message.bytes"] = strconv.Itoa(schemastore.BatchBytesMax)
	return coordinator.Topic{
		Name: schemastore.Topic, Keys: coordinator.NoKeys, Coordinator: b.schemas,
		Partitions: 1, Configs: configs,
	}
}

func (b *Broker) registryMetrics() metrics.Registry {
	requests, held := b.registry.Stats(), b.schemas.Stats()
	return metrics.Registry{
		Succeeded: requests.Succeeded, Refused: requests.Refused, Denied: requests.Denied, Failed: requests.Failed,
		Subjects: held.Subjects, Versions: held.Versions, Schemas: held.Schemas, Bytes: held.Bytes, BytesMax: held.BytesMax,
	}
}
