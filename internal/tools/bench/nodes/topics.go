package nodes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
)

// promptCleanup returns the settings that both systems get. By default deleted files stay for a minute, in which they would fill
// the disk and be written back during another load, and retention works only every five minutes.
func promptCleanup() []string {
	return []string{"log.segment.delete.delay.ms=500", "log.retention.check.interval.ms=15000"}
}

// DeleteTopic deletes a topic, if it exists, and waits until its files are gone.
func (n *Measured) DeleteTopic(ctx context.Context, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	admin, err := client.Open(ctx, client.Options{Servers: n.Addrs()})
	if err != nil {
		return err
	}
	defer admin.Close()
	if _, err := admin.DeleteTopic(ctx, topic); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("delete topic %s: %w", topic, err)
	}
	for n.hasFilesOf(topic) {
		if err := retry.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("the files of the deleted topic %s are still there: %w", topic, err)
		}
	}
	return nil
}

func (n *Measured) hasFilesOf(topic string) (found bool) {
	_ = filepath.WalkDir(n.Dir, func(path string, _ fs.DirEntry, _ error) error { // files vanish meanwhile
		if found = strings.HasPrefix(filepath.Base(path), topic+"-"); found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}
