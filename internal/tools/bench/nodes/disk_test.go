package nodes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// machine makes a root directory with the given files and with disk 8:0, and returns that disk's partition 8:1.
func machine(t *testing.T, files map[string]string) device {
	t.Helper()
	root := t.TempDir()
	files["sys/devices/sda/dev"] = "8:0\n"
	files["sys/devices/sda/sda1/partition"] = "1\n"
	files["sys/devices/sda/sda1/stat"] = "    11     12    13   14   4711   16   17   18    0   20   21\n"
	for name, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	require.NoError(t, os.MkdirAll(filepath.Join(root, "sys/dev/block"), 0o755))
	require.NoError(t, os.Symlink("../../devices/sda/sda1", filepath.Join(root, "sys/dev/block/8:1")))
	return device{root: root, number: "8:1"}
}

func TestWritesAreThoseThatTheDeviceCompleted(t *testing.T) {
	d := machine(t, map[string]string{})
	if writes, err := d.writes(); err != nil || writes != 4711 {
		t.Errorf("%d, %v", writes, err)
	}
	if _, err := deviceOf("/proc"); err == nil {
		t.Error("/proc is on a block device")
	}
}

// A partition is limited by its disk, in the way of each version of cgroups.
func TestCgroupLimitsTheWholeDisk(t *testing.T) {
	f := func(files map[string]string, parent, file, limited, lifted string) {
		t.Helper()
		d := machine(t, files)
		has := func(name, want string) {
			t.Helper()
			got, err := os.ReadFile(filepath.Join(d.root, parent, "chronik-bench-77", name))
			if err != nil || string(got) != want {
				t.Errorf("%s has %q, not %q: %v", name, got, want, err)
			}
		}
		g, err := d.newCgroup(77)
		require.NoError(t, err)
		has("cgroup.procs", "77")
		has(file, lifted)
		require.NoError(t, g.limit(3000))
		has(file, limited)
	}
	const own, v1 = "8:pids:/\n7:blkio:/a\n0::/\n", "blkio.throttle.write_iops_device"
	f(map[string]string{"proc/self/cgroup": own, "sys/fs/cgroup/blkio/a/tasks": ""}, "sys/fs/cgroup/blkio/a", v1, "8:0 3000", "8:0 0")
	f(map[string]string{"proc/self/cgroup": own, "sys/fs/cgroup/blkio/tasks": ""}, "sys/fs/cgroup/blkio", v1, "8:0 3000", "8:0 0")
	f(map[string]string{"proc/self/cgroup": "0::/a\n", "sys/fs/cgroup/cgroup.subtree_control": "cpu io memory\n"},
		"sys/fs/cgroup", "io.max", "8:0 wiops=3000", "8:0 wiops=max")
}

func TestNoCgroupWithoutAController(t *testing.T) {
	d := machine(t, map[string]string{"proc/self/cgroup": "0::/a\n", "sys/fs/cgroup/cgroup.subtree_control": "cpu memory\n"})
	if _, err := d.newCgroup(77); err == nil || !strings.Contains(err.Error(), "nor the io controller") {
		t.Error(err)
	}
}
