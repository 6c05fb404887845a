package nodetest_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// registerType registers a primitive type of Avro under its name, and returns its id.
func (c *cluster) registerType(name string) (id int32) {
	c.t.Helper()
	require.Eventually(c.t, func() error {
		got, err := rest.Call[rest.Schema](c.ctx(), schemaclient.Over(c.kafka.SeedBrokers()[0]), "POST", rest.SubjectPath(name)+"/versions",
			rest.Schema{Text: fmt.Sprintf("%q", name)})
		id = got.ID
		return err
	})
	return id
}

func TestARestoreReplacesNoSchemaAndGivesNoIDAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		first := startNode(t, store)
		first.kafka.CreateTopic("t", 1, -1)
		first.registerType("int")
		kept := first.registerType("long")
		at := first.awaitPoint()
		lost := first.registerType("float")
		first.Stop()

		second := startNode(t, store)
		second.registerType("string") // by a producer that has connected early
		_, err := second.tryRestore(bucketjob.Restore{At: at})
		wantError(t, err, meta.SchemasTopic)
		_, err = second.admin.DeleteTopic(second.ctx(), meta.SchemasTopic)
		wantError(t, err, "POLICY_VIOLATION")
		_, err = second.admin.AlterTopicConfigs(second.ctx(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("0")}}, meta.SchemasTopic)
		require.NoError(t, err)
		_, err = second.admin.DeleteTopic(second.ctx(), meta.SchemasTopic)
		require.NoError(t, err)

		second.restore(bucketjob.Restore{At: at})
		if id := second.registerType("long"); id != kept {
			t.Errorf("a restored schema has the id %d, and had %d", id, kept)
		}
		if id := second.registerType("double"); id <= lost {
			t.Errorf("a new schema has the id %d, and %d was given before the restore", id, lost)
		}
	})
}
