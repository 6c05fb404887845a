package nodetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestADedicatedControllerWritesPointsByTheBrokersSettings(t *testing.T) {
	const secret = "what only the files have"
	f := func(name, ofController, lacked string, leftOut bool) {
		virtual.Run(t, name, func(t *testing.T) {
			store := memstore.New()
			nodes := virtual.NewSplitCluster(t, slog.New(slog.DiscardHandler), store,
				withDefaults([]string{"remote.restore.secret.key=" + secret, "remote.restore.retention.ms=604800000", "log.retention.hours=720"})...)
			nodes.Settings[0] = append(nodes.Settings[0], "remote.restore.secret.key="+ofController)
			nodes.Start(1, 2, 3)
			c := through(t, nodes.Nodes[1], store)
			c.kafka.CreateTopic("t", 1, 1)
			altered, err := c.admin.AlterUserSCRAMs(c.ctx(), nil,
				[]kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "x"}})
			require.NoError(t, errors.Join(err, altered.Error()))
			c.awaitPoint()

			p, err := point.Read(c.ctx(), store, c.Image().Bucket.Newest.Key)
			require.NoError(t, err)
			if p.Defaults[point.RestoreRetention] != "604800000" || p.Defaults["log.retention.ms"] != "2592000000" || p.UsersLeftOut != leftOut {
				t.Errorf("the point has the defaults %v, and leaves the users out: %t", p.Defaults, p.UsersLeftOut)
			}
			resp, err := nodeinfo.Request{Machine: true}.Send(c.ctx(), c.kafka.SeedBrokers()[0])
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(nodeinfo.ParseReport(resp).Machine.Lacked), lacked)
			if bytes.Contains(meta.EncodeSnapshot(c.Image()), []byte(secret)) {
				t.Error("the metadata has the secret")
			}
		})
	}
	f("the same key", secret, "[]", false)
	f("no key", "", "[{1 [remote.restore.secret.key]}]", true)
	f("another key", secret+" too", "[{1 [remote.restore.secret.key]}]", true)
}

func TestADedicatedControllerWritesNoPointWithoutTheBrokersEncryption(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const url, encryption = "remote.storage.url=s3://bucket", "remote.storage.encryption=AES256" // the nodes are given a store in memory
		logger, lines := newLog(t)
		store := memstore.New()
		nodes := virtual.NewSplitCluster(t, logger, store, withDefaults([]string{url, encryption})...)
		nodes.Settings[0] = append(nodes.Settings[0], url)
		nodes.Start(1, 2, 3)
		c := through(t, nodes.Nodes[1], store)
		c.kafka.CreateTopic("t", 1, 1)
		require.Until(t, "the setting is named", func() bool { return strings.Contains(lines.String(), "lacks the brokers' remote.storage.encryption") })
		require.Equal(t, c.Image().Bucket.Newest.Key, "")

		nodes.Stop(1)
		nodes.Settings[0] = append(nodes.Settings[0], encryption)
		nodes.Start(1)
		c.awaitPoint()
	})
}
