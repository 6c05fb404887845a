package doctor

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/testkit/require"
)

// runRemedy runs a finding's command, which has to begin with these words. TestRemedies in cmd/chronik looks for its calls.
func runRemedy(t *testing.T, words string, f Finding) string {
	t.Helper()
	if len(f.Commands) != 1 || !strings.HasPrefix(f.Commands[0], words) {
		t.Fatalf("%q is suggested, want %s", f.Commands, words)
	}
	out, err := exec.Command("sh", "-c", f.Commands[0]).CombinedOutput()
	require.NoError(t, err)
	return string(out)
}

// A test cannot mount a disk without barriers, so the page only says so.
func TestTheCommandShowsTheMountOptions(t *testing.T) {
	if _, err := exec.LookPath("findmnt"); err != nil {
		t.Skip(err)
	}
	var found findings
	checkFsync(&host.Page{Directories: []host.Directory{{Path: t.TempDir(), FileSystem: "ext4", NoFlush: "nobarrier"}}}, &found)
	if out := runRemedy(t, "findmnt --target", found[0]); !strings.Contains(out, "OPTIONS") {
		t.Errorf("got %s", out)
	}
}
