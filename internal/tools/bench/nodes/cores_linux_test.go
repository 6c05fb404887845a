package nodes

import (
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAProcessGetsACoreOfItsOwn(t *testing.T) {
	if runtime.NumCPU() < 2 {
		t.Skip("needs two cores")
	}
	coresOf := func(pid int) (set unix.CPUSet) {
		require.NoError(t, unix.SchedGetaffinity(pid, &set))
		return set
	}
	all, child := coresOf(0), exec.Command("true")
	release, err := onOwnCore(child.Start)
	require.NoError(t, err)
	defer child.Wait()
	its, ours := coresOf(child.Process.Pid), coresOf(0)
	require.NoError(t, release())
	for i := range all {
		if its.Count() != 1 || its[i]^ours[i] != all[i] || coresOf(0) != all {
			t.Fatalf("of %v, the child had %v and this process %v, then %v", all, its, ours, coresOf(0))
		}
	}
}
