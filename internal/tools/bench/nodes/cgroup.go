package nodes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// cgroup is a cgroup of one process, which can limit its writes to a disk.
//
// With cgroup v1 the limit applies to what the process writes itself, by fsync or direct I/O. With v2 it also applies to the
// kernel's write-back of its files.
type cgroup struct {
	dir  string
	disk string // major:minor
	v2   bool
}

// newCgroup moves a process into a new cgroup without a limit. It needs the right to make cgroups, which root usually has.
func (d device) newCgroup(pid int) (*cgroup, error) {
	disk, err := d.wholeDisk()
	if err != nil {
		return nil, err
	}
	parent, v2, err := cgroupParent(d.root)
	if err != nil {
		return nil, err
	}
	g := &cgroup{dir: filepath.Join(parent, fmt.Sprint("chronik-bench-", pid)), disk: disk, v2: v2}
	if err := os.Mkdir(g.dir, 0o755); err != nil {
		return nil, err
	}
	err = g.limit(0) // fails if the kernel cannot limit this disk
	if err == nil {
		err = g.write("cgroup.procs", strconv.Itoa(pid))
	}
	if err != nil {
		return nil, errors.Join(err, g.remove())
	}
	return g, nil
}

// cgroupParent returns the directory in which to make a cgroup. With v1 it is our own cgroup, so that its limits still hold.
// With v2 it is the top, because no other cgroup may have both processes and limited children.
func cgroupParent(root string) (dir string, v2 bool, err error) {
	own, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return "", false, err
	}
	top := filepath.Join(root, "sys/fs/cgroup")
	for line := range strings.Lines(string(own)) {
		_, path, found := strings.Cut(strings.TrimSpace(line), ":blkio:")
		if !found {
			continue
		}
		dir = filepath.Join(top, "blkio", path)
		if _, err := os.Stat(dir); err != nil {
			dir = filepath.Join(top, "blkio") // a container has its own cgroup mounted there
		}
		return dir, false, nil
	}
	controllers, err := os.ReadFile(filepath.Join(top, "cgroup.subtree_control"))
	if err != nil || !slices.Contains(strings.Fields(string(controllers)), "io") {
		return "", false, fmt.Errorf("%s has neither the blkio controller of cgroup v1 nor the io controller of v2", top)
	}
	return top, true, nil
}

// limit allows the process so many writes a second. 0 lifts the limit.
func (g *cgroup) limit(writes int) error {
	switch {
	case !g.v2:
		return g.write("blkio.throttle.write_iops_device", fmt.Sprintf("%s %d", g.disk, writes))
	case writes == 0:
		return g.write("io.max", g.disk+" wiops=max")
	default:
		return g.write("io.max", fmt.Sprintf("%s wiops=%d", g.disk, writes))
	}
}

// remove removes the cgroup. Its process must have ended.
func (g *cgroup) remove() error { return os.Remove(g.dir) }

func (g *cgroup) write(name, text string) error {
	return os.WriteFile(filepath.Join(g.dir, name), []byte(text), 0o644)
}
