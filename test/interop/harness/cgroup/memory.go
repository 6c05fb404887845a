package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Memory is the directory of a cgroup with a memory limit, beyond which the kernel kills its processes.
type Memory string

// NewMemory makes an empty cgroup that cannot swap.
func NewMemory(limitBytes int) (Memory, error) {
	parent, v2, err := parentDir()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(parent, "chronik-interop-")
	if err != nil {
		return "", fmt.Errorf("this suite needs the right to make cgroups: %w", err)
	}
	g, limit := Memory(dir), strconv.Itoa(limitBytes)
	memory, swap, noSwap := "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", limit
	if v2 {
		memory, swap, noSwap = "memory.max", "memory.swap.max", "0"
	}
	err = os.WriteFile(g.file(memory), []byte(limit), 0)
	if _, absent := os.Stat(g.file(swap)); err == nil && absent == nil { // a kernel may not account for swap
		err = os.WriteFile(g.file(swap), []byte(noSwap), 0)
	}
	if err != nil {
		return "", errors.Join(err, g.Remove())
	}
	return g, nil
}

// parentDir returns the directory in which to make a cgroup. With v1 it is our own cgroup, so that its limits still hold.
// With v2 it is the top, because no other cgroup may have both processes and limited children.
func parentDir() (dir string, v2 bool, err error) {
	const top = "/sys/fs/cgroup"
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", false, err
	}
	for line := range strings.Lines(string(own)) {
		if _, path, found := strings.Cut(strings.TrimSpace(line), ":memory:"); found {
			dir = filepath.Join(top, "memory", path)
			if _, err := os.Stat(dir); err != nil {
				dir = filepath.Join(top, "memory") // a container has its own cgroup mounted there
			}
			return dir, false, nil
		}
	}
	return top, true, nil
}

func (g Memory) file(name string) string { return filepath.Join(string(g), name) }

// Inside returns a command prefix that runs a program in the cgroup from its start, when a node reads its limit. If files is
// not 0, it also limits the program's open files.
func (g Memory) Inside(files int) []string {
	script := `echo $$ > "$0" && `
	if files > 0 {
		script += fmt.Sprintf("ulimit -n %d && ", files)
	}
	return []string{"sh", "-c", script + `exec "$@"`, g.file("cgroup.procs")}
}

// Remove removes the cgroup. Its processes must have ended.
func (g Memory) Remove() error { return os.Remove(string(g)) }
