package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestASettingTurnsVerificationOff(t *testing.T) {
	image, err := meta.Build(&meta.VersionRecord{Version: meta.Newest}, &meta.TopicRecord{ID: model.NewUUID(), Name: "t"})
	require.NoError(t, err)
	for value, want := range map[string]bool{"true": true, "false": false} {
		h := New(Services{
			Static: map[string]string{"transaction.partition.verification.enable": value}, Image: func() *meta.Image { return image },
		})
		if got := (call{h: h, image: image}).verificationEnabled("t"); got != want {
			t.Errorf("with %s: verifies %t", value, got)
		}
	}
}

// silent is a fake of both coordinators, in which the transaction coordinator does not answer.
type silent struct {
	Transactions
	Groups
}

func (silent) AddAtCoordinator(ctx context.Context, _ transaction.Add) (producers.TxnID, error) {
	<-ctx.Done()
	return producers.TxnID{}, kerr.CoordinatorNotAvailable
}

func (silent) PartitionFor(string) model.Partition { return 0 }

func (silent) TxnOffsetCommit(
	ctx context.Context, r *kmsg.TxnOffsetCommitRequest, admit coordinator.VerifyTxn,
) *kmsg.TxnOffsetCommitResponse {
	_, err := admit(ctx)
	one := kmsg.NewTxnOffsetCommitResponseTopicPartition()
	one.ErrorCode = wireCode(err)
	topic := kmsg.NewTxnOffsetCommitResponseTopic()
	topic.Topic, topic.Partitions = r.Topics[0].Topic, append(topic.Partitions, one)
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	resp.Topics = append(resp.Topics, topic)
	return resp
}

// A transaction coordinator that hangs does not block a connection's responses for as long.
func TestOffsetsDoNotWaitForASilentCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		topic := model.NewUUID()
		image, err := new(meta.Image).After([]meta.Record{
			&meta.VersionRecord{Version: meta.Version3}, &meta.TopicRecord{ID: topic, Name: "t"},
			&meta.PartitionRecord{Topic: topic, Replicas: []model.NodeID{1}, ISR: []model.NodeID{1}, Leader: 1},
		}, 1)
		require.NoError(t, err)
		h := New(Services{Image: func() *meta.Image { return image }, Transactions: silent{}, Groups: silent{}, Partitions: noReplicas{}})
		r := kmsg.NewPtrTxnOffsetCommitRequest()
		r.Version, r.TransactionalID = txnOffsetsAddSince, "id"
		r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1)}}
		began := time.Now()
		resp, err := h.txnOffsetCommit(t.Context(), call{Request: &server.Request{Conn: new(server.ConnInfo)}, h: h, image: image}, r)
		require.NoError(t, err)
		code := resp.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
		if took := time.Since(began); took != verificationTimeout || code != kerr.CoordinatorLoadInProgress.Code {
			t.Errorf("code %d after %s", code, took)
		}
	})
}

// kafka-transactions asks again for a marker in __consumer_offsets only with this code.
func TestMarkersForACoordinatorThatHasMovedAreRetried(t *testing.T) {
	for _, err := range []error{coordinator.ErrNotLeader, coordinator.ErrLoading} {
		if code := codeOf(err); code != kerr.NotLeaderForPartition {
			t.Errorf("%v is %v", err, code)
		}
	}
}

// As Apache Kafka 4.4.0 answers.
func TestOffsetsOutsideTheTransaction(t *testing.T) {
	for version, want := range map[int16]*kerr.Error{3: kerr.InvalidTxnState, 4: kerr.TransactionAbortable} {
		if got := txnOffsetCode(kerr.InvalidTxnState, version); got != want.Code {
			t.Errorf("version %d: code %d, want %v", version, got, want)
		}
	}
}

// noReplicas is a node that holds no partition.
type noReplicas struct{ Partitions }

func (noReplicas) Get(model.TopicPartition) *partition.Partition { return nil }

// Kafka never tells the clients of v0 and v1 that the coordinator is loading, since they would give up.
func TestOldProducersAreNotToldOfLoading(t *testing.T) {
	for version, want := range map[int16]*kerr.Error{1: kerr.CoordinatorNotAvailable, 2: kerr.CoordinatorLoadInProgress} {
		r := &kmsg.TxnOffsetCommitRequest{Version: version, Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Partitions: make([]kmsg.TxnOffsetCommitRequestTopicPartition, 1),
		}}}
		resp := mergeTxnCommitted(r, [][]int16{{kerr.CoordinatorLoadInProgress.Code}}, new(kmsg.TxnOffsetCommitResponse))
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want.Code {
			t.Errorf("version %d: code %d, want %v", version, got, want)
		}
	}
}
