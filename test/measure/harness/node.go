package harness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Watch returns what the nodes use during a step, which must not start or stop one.
func (c *Cluster) Watch(step func() error) (comparison.Usage, error) {
	return comparison.Watch(c.Measured, step)
}

// Idle returns what the nodes use while this goroutine does nothing for some time.
func (c *Cluster) Idle(ctx context.Context, length time.Duration) (comparison.Usage, error) {
	return c.Watch(func() error { return retry.Sleep(ctx, length) })
}

// AdminPage fetches a path from a chronik node's admin listener. Any status but 200 is an error.
func AdminPage(ctx context.Context, n *cluster.Node, path string) ([]byte, error) {
	url := "http://" + n.AdminAddr() + path
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.200s", url, response.Status, body)
	}
	return body, err
}

// AwaitInSync waits until a chronik node passes its readiness probe, for which it must be in all of its ISRs.
func AwaitInSync(ctx context.Context, n *cluster.Node, atMost, every time.Duration) error {
	return cluster.Await(ctx, atMost, every, func(ctx context.Context) error {
		_, err := AdminPage(ctx, n, "/readyz")
		return err
	})
}

// LogEntry is a line of a chronik node's log, with the fields that scenarios read.
type LogEntry struct {
	Time    time.Time
	Msg     string
	Bytes   int64
	Checked int64 `json:"bytes_checked"`
	Took    string
}

// AwaitReady waits until a chronik node logs that it is ready, after byte logOffset of its log. It returns the time of
// that line, and the entries before it.
func AwaitReady(ctx context.Context, n *cluster.Node, logOffset int64) (at time.Time, before []LogEntry, err error) {
	err = cluster.Await(ctx, time.Minute, time.Millisecond, func(context.Context) error {
		text, err := os.ReadFile(n.LogPath)
		if err != nil {
			return err
		}
		before = nil
		for line := range bytes.Lines(text[logOffset:]) {
			var entry LogEntry
			switch {
			case json.Unmarshal(line, &entry) != nil: // incomplete, or of no interest
			case entry.Msg == cluster.ReadyMessage:
				at = entry.Time
				return nil
			default:
				before = append(before, entry)
			}
		}
		return fmt.Errorf("node %d has not logged that it is ready", n.ID)
	})
	return at, before, err
}
