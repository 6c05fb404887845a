//go:build linux

package load

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/test/faults/history"
)

// A client that dies of a failed assertion (SIGABRT) or a deadlock (SIGALRM) is distinguished from other exits.
func TestAProgramThatAborts(t *testing.T) {
	dir := t.TempDir()
	h, err := history.Create(filepath.Join(dir, "history.jsonl"))
	require.NoError(t, err)
	defer h.Close()
	for script, want := range map[string]bool{"kill -ABRT $$": true, "kill -ALRM $$": true, "exit 3": false, "kill -KILL $$": false} {
		p, err := start(Options{Logs: dir, History: h}, "sh", "sh", "-c", script)
		require.NoError(t, err)
		ended := errors.Join(p.finish(h), p.stop())
		if ended == nil || errors.Is(ended, ErrAborted) != want {
			t.Errorf("%s: %v", script, ended)
		}
	}
}
