// Package process reads a process's resource use from Linux's /proc: memory, CPU time, open files and context switches.
package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// ResidentBytes returns the resident set size.
func ResidentBytes(pid int) (float64, error) {
	kib, err := statusNumber(fmt.Sprintf("/proc/%d/status", pid), "VmRSS:")
	return kib * 1024, err
}

// AnonymousBytes returns the part of the resident set that is not backed by files.
func AnonymousBytes(pid int) (float64, error) {
	kib, err := statusNumber(fmt.Sprintf("/proc/%d/status", pid), "RssAnon:")
	return kib * 1024, err
}

// Files returns the number of open files, including sockets.
func Files(pid int) (int, error) {
	dir, err := os.Open(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		return 0, err
	}
	names, err := dir.Readdirnames(-1)
	return len(names), errors.Join(err, dir.Close())
}

// ResidentBytesMax returns the peak resident set size since the process started.
func ResidentBytesMax(pid int) (float64, error) {
	kib, err := statusNumber(fmt.Sprintf("/proc/%d/status", pid), "VmHWM:")
	return kib * 1024, err
}

// TicksPerSecond is the unit of CPU time in /proc. It is the same on all Linux platforms that Go supports.
const TicksPerSecond = 100

// Ticks returns the user and system CPU time, in hundredths of a second.
func Ticks(pid int) (float64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// The name of the program, in parentheses, may hold spaces.
	_, rest, _ := strings.Cut(string(text), ") ")
	fields := strings.Fields(rest)
	const utime, stime = 11, 12 // proc(5), counted from the state
	user, err := strconv.ParseFloat(fields[utime], 64)
	if err != nil {
		return 0, err
	}
	system, err := strconv.ParseFloat(fields[stime], 64)
	return user + system, err
}

// Waits returns the voluntary context switches of all threads. Each means a later wake-up, which is the cost of an idle
// process.
func Waits(pid int) (float64, error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if err != nil {
		return 0, err
	}
	var sum float64
	for _, thread := range threads {
		n, err := statusNumber(thread, "voluntary_ctxt_switches:")
		if err != nil && !errors.Is(err, os.ErrNotExist) { // a thread may have exited
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// statusNumber returns the first number on the named line of a status file.
func statusNumber(path, name string) (float64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			return strconv.ParseFloat(strings.Fields(rest)[0], 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, name)
}
