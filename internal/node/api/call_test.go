package api

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// A handler that looked topics up by itself would bypass the authorization in call's methods.
func TestHandlersFindTopicsByTheirCall(t *testing.T) {
	// How often a file looks for topics that no client has named: a coordinator's own, and
	// those of the controller's answers.
	own := map[string]int{"09_offset_fetch.go": 1, "10_find_coordinator.go": 2, "43_elect_leaders.go": 3}
	files, err := filepath.Glob("[0-9][0-9]_*.go")
	if err != nil || len(files) != len(apiTable()) {
		t.Fatalf("%d files of handlers, and %d APIs; error: %v", len(files), len(apiTable()), err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if looks := strings.Count(string(text), "Topics.By"); looks != own[file] {
			t.Errorf("%s looks for topics in the metadata %d times by itself, and not %d: find those that a client "+
				"names by call.topic or those beside it", file, looks, own[file])
		}
	}
}
