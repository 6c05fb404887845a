package nodetest_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Records are written between all changes, while the copier is still busy with earlier ones.
func TestTieringIsSwitchedOnAndOff(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "remote.storage.enable=false", "local.retention.ms=1")
		f.produce(12)
		f.alter("remote.storage.enable=true")
		f.produce(3)
		f.awaitEvicted()

		f.alter("remote.log.copy.disable=true", "local.retention.ms=-2")
		f.produce(12)
		f.checkRecords(0)
		if end := f.remote().End; end != 15 {
			t.Fatalf("copied up to %d while copying is disabled", end)
		}

		f.alter("remote.storage.enable=false", "remote.log.delete.on.disable=true")
		f.produce(2)
		f.await("the end of the remote log", func() bool { return !f.remote().Exists() })
		f.checkRecords(15)

		f.alter("remote.storage.enable=true", "remote.log.copy.disable=false", "local.retention.ms=1")
		f.produce(3)
		f.awaitEvicted()
		f.checkRemote(15)
		f.checkRecords(15)
	})
}

// Neither the producer nor the changes wait for the copier. No record from the log start on is lost.
func TestTieringIsSwitchedDuringWrites(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "local.retention.ms=1", "remote.log.delete.on.disable=true")
		ctx := f.ctx()
		for i := range 12 {
			for range 3 {
				f.client.Produce(ctx, &kgo.Record{Value: valueAt(f.produced)}, func(_ *kgo.Record, err error) {
					if err != nil {
						t.Error(err)
					}
				})
				f.produced++
			}
			if i%4 == 2 {
				f.await("an eviction", func() bool { return f.topic().HasRemoteOnly(0) })
			}
			f.alter("remote.storage.enable=" + strconv.FormatBool(i%2 == 1))
		}
		require.NoError(t, f.client.Flush(ctx))
		f.produce(1)
		f.awaitEvicted()
		f.checkRecords(int(f.logStart()))
	})
}

func TestANodeWithoutAStoreRefusesTiering(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		admin, ctx := virtual.Start(t, broker.Options{}).Client().Admin, brokertest.Context(t)
		check := func(err error, message string) {
			t.Helper()
			if !errors.Is(err, kerr.InvalidConfig) || !strings.Contains(message, "Set remote.storage.url") {
				t.Errorf("%v: %s", err, message)
			}
		}
		created, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"remote.storage.enable": new("TRUE")}, tieredTopic)
		check(err, created.ErrMessage)
		_, err = admin.CreateTopic(ctx, 1, 1, map[string]*string{"remote.storage.enable": new("false")}, tieredTopic)
		require.NoError(t, err)
		altered, err := admin.AlterTopicConfigs(ctx, changes([]string{"remote.storage.enable=true"}), tieredTopic)
		require.NoError(t, err)
		check(altered[0].Err, altered[0].ErrMessage)
		altered, err = admin.AlterBrokerConfigs(ctx, changes([]string{"log.remote.storage.enable=true"}))
		require.NoError(t, err)
		check(altered[0].Err, altered[0].ErrMessage)
	})
}
