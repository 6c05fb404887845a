package api

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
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

// Goal: nodes of release 0.2 never meet a transaction. Method: a handler whose cluster has
// each metadata version is asked for all that begins one.
func TestTransactionsAreOfAMetadataVersion(t *testing.T) {
	var log bytes.Buffer
	image := &meta.Image{Version: meta.Version2}
	h := New(Services{Logger: slog.New(slog.NewTextHandler(&log, nil)), Image: func() *meta.Image { return image }})
	h.InternalTopics = []coordinator.Topic{{Keys: coordinator.TransactionKeys}}
	finalized := func() []string {
		t.Helper()
		resp, err := h.apiVersions(t.Context(), call{}, kmsg.NewPtrApiVersionsRequest())
		require.NoError(t, err)
		var names []string
		for _, f := range resp.(*kmsg.ApiVersionsResponse).FinalizedFeatures {
			names = append(names, f.Name)
		}
		return names
	}
	id := "t"
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID = &id
	for range 2 {
		_, err := h.initProducer(t.Context(), begin)
		if wireCode(err) != kerr.TransactionalIDAuthorizationFailed.Code ||
			!strings.Contains(err.Error(), "--feature metadata.version=31") {
			t.Errorf("a producer begins: %v", err)
		}
		_, _, err = h.locateCoordinator(t.Context(), call{h: h}, int8(coordinator.TransactionKeys), id)
		if wireCode(err) != kerr.TransactionalIDAuthorizationFailed.Code ||
			!strings.Contains(*errorMessage(err), "--feature metadata.version=31") {
			t.Errorf("a producer looks for its coordinator: %v", err)
		}
	}
	if n := strings.Count(log.String(), "level=WARN"); n != 1 || !strings.Contains(log.String(), "--feature metadata.version=31") {
		t.Errorf("the log says it %d times: %s", n, log.String())
	}
	if got := finalized(); !slices.Equal(got, []string{"metadata.version"}) {
		t.Errorf("features in force: %v", got)
	}
	image = &meta.Image{Version: meta.Version3}
	require.NoError(t, h.checkTransactions())
	if got := finalized(); !slices.Equal(got, []string{"metadata.version", "transaction.version", "group.version", "share.version",
		"streams.version"}) {
		t.Errorf("features in force: %v", got)
	}
}

// An API is listed and accepted from the metadata version that introduced it.
func TestAPIsOfLaterVersionsAreNotServed(t *testing.T) {
	image := &meta.Image{}
	h := New(Services{Image: func() *meta.Image { return image }})
	for v := range meta.Newest + 1 {
		image = &meta.Image{Version: v}
		resp, err := h.apiVersions(t.Context(), call{}, kmsg.NewPtrApiVersionsRequest())
		require.NoError(t, err)
		for _, e := range apiTable() {
			want := e.since() <= max(v, meta.Oldest)
			listed := slices.ContainsFunc(resp.(*kmsg.ApiVersionsResponse).ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
				return k.ApiKey == e.key
			})
			if h.Accepts(e.key, e.max) != want || listed != (want && e.isListed(image)) {
				t.Errorf("%s in version %d: accepted %t, listed %t, want %t", e.name, v, h.Accepts(e.key, e.max), listed, want)
			}
		}
	}
}

// A cluster without transactions never accepts a transactional batch unverified.
func TestNoSettingEnablesTransactionsEarly(t *testing.T) {
	h := New(Services{
		Static: map[string]string{"transaction.partition.verification.enable": "false"}, Image: func() *meta.Image { return nil },
	})
	for v, want := range map[meta.Version]bool{meta.Version2: true, meta.Version3: false} {
		image, err := new(meta.Image).After([]meta.Record{&meta.VersionRecord{Version: v},
			&meta.TopicRecord{ID: model.NewUUID(), Name: "t"}}, 1)
		require.NoError(t, err)
		if got := (call{h: h, image: image}).verificationEnabled("t"); got != want {
			t.Errorf("version %d: verifies %t, want %t", v, got, want)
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
			&meta.PartitionRecord{Topic: topic, Partition: meta.Partition{Replicas: []model.NodeID{1}, ISR: []model.NodeID{1}, Leader: 1}},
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
