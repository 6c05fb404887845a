package nodetest_test

import (
	"context"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// archiving is a store that never serves one object.
type archiving struct {
	objstore.Store
	key string
}

func (a archiving) Get(ctx context.Context, key string, offset int64, into []byte) error {
	if key == a.key {
		return &objstore.RefusedError{Problem: "the object is archived"}
	}
	return a.Store.Get(ctx, key, offset, into)
}

func (a archiving) GetAll(ctx context.Context, key string, maxBytes int64) ([]byte, error) {
	if key == a.key {
		return nil, &objstore.RefusedError{Problem: "the object is archived"}
	}
	return a.Store.GetAll(ctx, key, maxBytes)
}

func TestARestoreWithoutATopicThatTheStoreDoesNotServe(t *testing.T) {
	for kind, offset := range map[string]model.Offset{"data": 0, "tail": 1} {
		virtual.Run(t, kind, func(t *testing.T) {
			store := memstore.New()
			old := startNode(t, store, neverFlush)
			old.kafka.CreateTopic("t", 1, -1)
			old.kafka.CreateTopic("scratch", 1, -1)
			old.kafka.WriteKeyed("scratch", "0")
			old.awaitObjects("scratch", 1)
			old.awaitPoint()
			old.kafka.WriteKeyed("scratch", "1")
			old.awaitPoint()
			old.kafka.WriteKeyed("t", long(4)...)
			old.commitOffset("g", "scratch", 1)
			old.commitOffset("g", "t", 2)
			lost := old.lose(store)

			c := startNode(t, archiving{store.Clone(), lost.objectWith("scratch", offset).Key})
			for _, skip := range []bool{false, true} {
				_, err := c.tryRestore(bucketjob.Restore{SkipDamaged: skip})
				wantError(t, err, "--without-topic scratch")
			}
			for name, refusal := range map[string]string{"typo": "has no topic", "__consumer_offsets": "cannot be left out"} {
				_, err := c.tryRestore(bucketjob.Restore{WithoutTopics: []string{name}})
				wantError(t, err, refusal)
			}
			r := bucketjob.Restore{WithoutTopics: []string{"scratch"}}
			_, err := c.tryTakeOver(r)
			wantError(t, err, "--allow-loss")
			for range 2 {
				if got := c.restore(r); !slices.Equal(got.WithoutTopics, r.WithoutTopics) || c.Image().Topics.ByName("scratch") != nil {
					t.Errorf("%+v", got)
				}
			}
			c.want("t", fourRecords)
			c.wantOffset("g", "t", 2)
			_, err = c.tryTakeOver(bucketjob.Restore{})
			wantError(t, err, "topic scratch: a restore has skipped records")
			c.takeOver(bucketjob.Restore{AllowLoss: true})
		})
	}
}
