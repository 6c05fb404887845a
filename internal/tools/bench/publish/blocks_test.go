package publish

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

const a, ab, end = "<!-- figures a -->\n", "<!-- figures ab -->\n", "<!-- end figures -->\n"

func TestWriteReplacesOnlyItsBlock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	require.NoError(t, os.WriteFile(path, []byte(ab+"other\n"+end+a+"old\n"+end+"text\n"), 0o600))
	for range 2 {
		require.NoError(t, WriteBlock(path, "a", "new\n"))
		if got, _ := os.ReadFile(path); string(got) != ab+"other\n"+end+a+"\nnew\n\n"+end+"text\n" {
			t.Errorf("%s", got)
		}
	}
}

func TestWrongMarks(t *testing.T) {
	for page, want := range map[string]string{ab + end: "no such block", a: "no end", a + ab + end: "no end", a + end + a + end: "twice"} {
		if _, err := ReplaceBlock(page, "a", "new"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", page, err)
		}
	}
}
