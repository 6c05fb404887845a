package nodetest_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestKafkasClientsCannotChangeTheTopic(t *testing.T) {
	b, u := startRegistry(t)
	ctx, client := brokertest.Context(t), b.Client()
	admin := client.Admin
	u.gets(`POST /subjects/a/versions {"schema":"\"int\""}`, `{"id":1…`)
	refused := func(err error, want *kerr.Error) {
		t.Helper()
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	refused(client.ProduceSync(ctx, &kgo.Record{Topic: meta.SchemasTopic, Key: []byte("k")}).FirstErr(), kerr.InvalidTopicException)
	trimmed, err := admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: meta.SchemasTopic, At: 1}}.Offsets())
	require.NoError(t, err)
	refused(trimmed.Error(), kerr.InvalidTopicException)
	_, err = admin.DeleteTopic(ctx, meta.SchemasTopic)
	refused(err, kerr.PolicyViolation)

	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorType, find.CoordinatorKeys = int8(coordinator.NoKeys), []string{"a"}
	found, err := find.RequestWith(ctx, u.node)
	require.NoError(t, err)
	refused(kerr.ErrorForCode(found.Coordinators[0].ErrorCode), kerr.InvalidRequest)
	u.gets("GET /subjects", `["a"]`)
}

func TestTheRegistryBeginsAgainOnceItsTopicIsDeleted(t *testing.T) {
	b, u := startRegistry(t)
	ctx, admin := brokertest.Context(t), b.Client().Admin
	u.gets(`PUT /mode {"mode":"IMPORT"}`, "…")
	u.gets(`POST /subjects/a/versions {"schema":"\"int\"","id":2147483646,"version":2147483647}`, `{"id":2147483646}`)
	u.gets(`PUT /mode {"mode":"READWRITE"}`, "…")
	u.fails(`POST /subjects/a/versions {"schema":"\"long\""}`, rest.NotPermitted)
	u.gets(`POST /subjects/b/versions {"schema":"\"long\""}`, `{"id":2147483647}`)
	u.fails("POST /subjects/c/versions "+aString, rest.NotPermitted)

	_, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("0")}}, meta.SchemasTopic)
	require.NoError(t, err)
	_, err = admin.DeleteTopic(ctx, meta.SchemasTopic)
	require.NoError(t, err)
	u.fails("GET /schemas/ids/2147483647", rest.SchemaNotFound)
	u.gets("POST /subjects/c/versions "+aString, `{"id":1}`)
	u.gets("GET /subjects", `["c"]`)
}
