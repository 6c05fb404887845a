package broker

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startInImage runs a broker with the image's environment, and waits until it is ready.
func startInImage(t *testing.T, fs vfs.FS, log *logtest.Buffer, environ ...string) run {
	t.Helper()
	environ = append(environ, "CHRONIK_IN_IMAGE=true", "CHRONIK_DATA_DIR=data", "CHRONIK_ADMIN_ADDR=127.0.0.1:0",
		"CHRONIK_CLUSTER_SECRET=known to the nodes of a test",
		"KAFKA_LISTENERS=SASL_PLAINTEXT://127.0.0.1:0", "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256", "KAFKA_AUTHORIZER_CLASS_NAME="+
			"org.apache.kafka.metadata.authorizer.StandardAuthorizer", "KAFKA_SUPER_USERS=User:admin")
	cfg, err := config.Load(config.NewFlags(pflag.NewFlagSet("", pflag.ContinueOnError)), config.Surroundings{Environ: environ})
	require.NoError(t, err)
	b, err := New(Options{Config: cfg, FS: fs, Logger: log.Logger(slog.LevelInfo)})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	stop := sync.OnceValue(func() error { cancel(); return <-ended })
	t.Cleanup(func() { require.NoError(t, stop()) })
	select {
	case <-b.Ready():
	case err := <-ended:
		ended <- nil
		t.Fatalf("the broker ended: %v", err)
	}
	return run{b, stop}
}

func TestFirstTopicsExistWhenTheNodeIsReadyAndAreNeverChanged(t *testing.T) {
	fs, log := vfs.NewMem(), new(logtest.Buffer)
	b := startInImage(t, fs, log, "KAFKA_CREATE_TOPICS=wide:1:2,a/b:1:1,odd:1:1:shred,orders:3:1:compact")
	before := b.Image().Topics.ByName("orders")
	values, err := b.Image().TopicLayers(before, 1, nil).TopicValues()
	if err != nil || len(before.Partitions) != 3 || !values.Compact {
		t.Errorf("%+v, %+v, %v", before, values, err)
	}
	if log.Count("is not created") != 3 || !log.Has("wide", "only 1 broker") {
		t.Errorf("the log has:\n%s", log)
	}
	require.NoError(t, b.stop())

	b = startInImage(t, fs, log, "KAFKA_CREATE_TOPICS=orders:5:1,wide:1:1")
	if after := b.Image().Topics.ByName("orders"); after.ID != before.ID || len(after.Partitions) != 3 || b.Image().Topics.ByName("wide") == nil {
		t.Errorf("after a restart: %+v\n%s", after, log)
	}
}

func TestAFirstTopicWaitsForItsNodesButTheNodeDoesNot(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, free.Close())
	const topics = "KAFKA_CREATE_TOPICS=wide:2:3,narrow:1:1"
	log := new(logtest.Buffer)
	first := startInImage(t, vfs.NewMem(), log, topics, "CHRONIK_NODE_ID=1", "CHRONIK_BOOTSTRAP=true",
		fmt.Sprint("CHRONIK_PEERS=1@", free.Addr()), fmt.Sprint("CHRONIK_RAFT_ADDR=", free.Addr()))
	for _, id := range []string{"2", "3"} {
		if topics := first.Image().Topics; topics.ByName("wide") != nil || topics.ByName("narrow") == nil {
			t.Fatalf("before node %s:\n%s", id, log)
		}
		// Only the first two nodes know the topics.
		startInImage(t, vfs.NewMem(), log, map[string]string{"2": topics}[id], "CHRONIK_NODE_ID="+id,
			fmt.Sprint("CHRONIK_PEERS=1@", free.Addr()), "CHRONIK_RAFT_ADDR=127.0.0.1:0")
	}
	image, err := first.quorum.Await(t.Context(), func(i *meta.Image) bool { return i.Topics.ByName("wide") != nil })
	require.NoError(t, err)
	if len(image.Topics.ByName("wide").Partitions[0].Replicas) != 3 || log.Has("is not created") {
		t.Errorf("the log has:\n%s", log)
	}
}
