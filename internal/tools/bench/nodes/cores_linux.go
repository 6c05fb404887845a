package nodes

import (
	"errors"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// onOwnCore lets the processes that start creates have the last core, and keeps this process on the others until release is called.
// They inherit the core, so that a JVM and Go's runtime size their threads for it.
func onOwnCore(start func() error) (release func() error, err error) {
	var all, last unix.CPUSet
	if err := unix.SchedGetaffinity(0, &all); err != nil {
		return nil, os.NewSyscallError("sched_getaffinity", err)
	}
	if all.Count() < 2 {
		return nil, errors.New("a node with a core of its own needs two cores: choose other scenarios with --only")
	}
	others := all
	for core, left := 0, all.Count(); left > 0; core++ {
		if !all.IsSet(core) {
			continue
		}
		left--
		if left == 0 {
			last.Set(core)
			others.Clear(core)
		}
	}
	release = func() error { return runOn(all) }
	if err := runOn(last); err != nil {
		return release, err
	}
	return release, errors.Join(start(), runOn(others))
}

// runOn moves all threads of this process to some cores. It repeats until none had to move, because threads start meanwhile.
func runOn(cores unix.CPUSet) error {
	for moved := true; moved; {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		moved = false
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name()) // all names are numbers
			var present unix.CPUSet
			if unix.SchedGetaffinity(id, &present) != nil || present == cores { // it may have ended
				continue
			}
			if err := unix.SchedSetaffinity(id, &cores); err != nil && !errors.Is(err, unix.ESRCH) {
				return os.NewSyscallError("sched_setaffinity", err)
			}
			moved = true
		}
	}
	runtime.SetDefaultGOMAXPROCS()
	return nil
}
