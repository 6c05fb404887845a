package broker

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAScrapeSeesADiskThatHangsAndThenFails(t *testing.T) {
	var broken atomic.Bool
	failed := make(chan struct{})
	mem := vfs.NewMem()
	fs := vfs.NewFaulty(mem, func(op vfs.Op) error {
		if !broken.Load() || op.Kind != vfs.OpSyncData {
			return nil
		}
		<-failed
		return syscall.EIO
	})
	b, waits := build(t, fs, "The node has stopped serving", "--admin-addr", "127.0.0.1:0")
	ctx, interrupt := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	<-b.Ready()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	scrape := func() string {
		t.Helper()
		response, err := client.Get("http://" + b.observability.address + "/metrics")
		require.NoError(t, err)
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return string(text)
	}

	broken.Store(true)
	go b.quorum.Submit(ctx, controller.CreateTopics{Topics: []controller.CreateTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}}})
	for stalled := false; !stalled; {
		stalled = !strings.Contains(scrape(), "chronik_group_commit_stalled_seconds 0\n")
	}
	close(failed)
	select {
	case <-waits:
	case err := <-ended:
		t.Fatalf("it has not waited for a scrape: %v", err)
	}
	if !strings.Contains(scrape(), "kafka_log_logmanager_offlinelogdirectorycount 1\n") {
		t.Error("no directory is offline")
	}
	interrupt()
	if err := <-ended; !errors.Is(err, storage.ErrFenced) {
		t.Errorf("it ended with %v", err)
	}
	// The failure may have cost writes that were not synced, as a reboot does.
	next, err := datadir.Open(datadir.Options{FS: mem.Clone(), Data: b.config.DataDir, Node: b.config.NodeID, Logger: b.logger})
	require.NoError(t, err)
	if !next.Data.Rebooted || next.Clean() {
		t.Error("the next start trusts what was not synced")
	}
}
