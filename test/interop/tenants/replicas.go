package tenants

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

const (
	wideTopic      = careless + "-wide"
	widePartitions = 600
	wideRounds     = 3
)

// replicaLoads are the loads on a node's open files, and on its room for replicas.
func replicaLoads() []load {
	return []load{{
		name: "more active replicas than files", files: 400, settings: []string{fmt.Sprint("max.replicas.per.user=", widePartitions+50)},
		run: func(t *trial) {
			c := t.client(careless, kgo.RecordPartitioner(kgo.ManualPartitioner()))
			_, err := kadm.NewClient(c).CreateTopic(t.Ctx, widePartitions, 1, map[string]*string{"segment.ms": new("1")}, wideTopic)
			t.NoError(err)
			for range wideRounds {
				var records []*kgo.Record
				for p := range int32(widePartitions) {
					records = append(records, &kgo.Record{Topic: wideTopic, Partition: p, Value: []byte("v")})
				}
				t.NoError(c.ProduceSync(t.Ctx, records...).FirstErr())
			}
			refused, _ := kadm.NewClient(c).CreateTopic(t.Ctx, 50, 1, nil, careless+"-more")
			t.Equal("error", refused.Err, error(kerr.PolicyViolation))
			t.Equal("names the limit", strings.Contains(refused.ErrMessage, "max.replicas.per.user"), true)
			_, err = kadm.NewClient(t.client(neighbour)).CreateTopic(t.Ctx, 50, 1, nil, neighbour+"-more")
			t.NoError(err)
			for range 10 {
				conn, err := t.dial(t.tlsOf(neighbour))
				t.NoError(err)
				_, err = rawkafka.Exchange(conn, rawkafka.APIVersionsRequest())
				t.NoError(err)
			}
			t.Exec(t.chronik(administrator, "topic", "list"))
		},
		afterRestart: func(t *trial) {
			c := t.client(careless, kgo.ConsumeTopics(wideTopic))
			ctx, cancel := context.WithTimeout(t.Ctx, serviceTimeout)
			defer cancel()
			for read := 0; read < widePartitions*wideRounds; {
				fetches := c.PollFetches(ctx)
				t.NoError(fetches.Err())
				read += fetches.NumRecords()
			}
		},
	}}
}
