package doctor

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/testkit/require"
)

// A test cannot mount a disk without barriers, so the page only says so.
func TestTheCommandShowsTheMountOptions(t *testing.T) {
	if _, err := exec.LookPath("findmnt"); err != nil {
		t.Skip(err)
	}
	var found findings
	checkFsync(&host.Page{Directories: []host.Directory{{Path: t.TempDir(), FileSystem: "ext4", NoFlush: "nobarrier"}}}, &found)
	out, err := exec.Command("sh", "-c", found[0].Commands[0]).CombinedOutput()
	require.NoError(t, err)
	if !strings.Contains(string(out), "OPTIONS") {
		t.Errorf("got %s", out)
	}
}
