package tenants

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	crowdedTopic      = careless + "-producers"
	crowdedPartitions = 50
	// producersMax in each of the partitions would take twice the node's memory.
	producersMax = 50_000
)

// producerLoads are the loads on a node's memory for the state of producers.
func producerLoads() []load {
	var first int // producers that were admitted before the restart
	return []load{{
		name: "invented producer ids", memoryMiB: 256,
		run: func(t *trial) {
			_, err := kadm.NewClient(t.client(careless)).CreateTopic(t.Ctx, crowdedPartitions, 1, nil, crowdedTopic)
			t.NoError(err)
			first = t.inventProducers(1 << 40)
		},
		afterRestart: func(t *trial) {
			if more := t.inventProducers(2 << 40); more > first/10 {
				t.NoError(fmt.Errorf("%d producers were admitted before the restart, and %d more after it", first, more))
			}
			t.neighbourIsServed()
		},
	}}
}

// inventProducers writes a record to each partition with one producer id after the other. It returns how many were admitted.
func (t *trial) inventProducers(first model.ProducerID) int {
	c := t.client(careless)
	topics, err := kadm.NewClient(c).ListTopics(t.Ctx, crowdedTopic)
	t.NoError(err)
	topic := topics[crowdedTopic]
	for n := range producersMax {
		batch := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: first + model.ProducerID(n)}})
		batch.Append(model.TimestampOf(time.Now()), nil, nil)
		records, to := batch.Build(), kmsg.ProduceRequestTopic{Topic: crowdedTopic, TopicID: topic.ID}
		for p := range int32(crowdedPartitions) {
			to.Partitions = append(to.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: records})
		}
		resp, err := (&kmsg.ProduceRequest{Topics: []kmsg.ProduceRequestTopic{to}}).RequestWith(t.Ctx, c.SeedBrokers()[0])
		t.NoError(err)
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		if errors.Is(err, kerr.PolicyViolation) {
			return n
		}
		if !kerr.IsRetriable(err) { // the partition may not have its leader yet
			t.NoError(err)
		}
	}
	t.NoError(errors.New("no producer was refused"))
	return 0
}
