package main

import (
	"errors"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/cpu"
	"golang.org/x/sys/unix"
)

// skipSyncs keeps this process, and the programs that it starts, from waiting for the disk: fsync, fdatasync and syncfs succeed
// without effect, and O_DIRECT cannot be set. It reports whether that has worked, since a kernel may lack seccomp filters.
//
// A node that is killed loses nothing that it has written; only a power cut would. So scripts see the same files, and a busy
// disk cannot make their commands time out.
func skipSyncs() bool {
	// Offsets in the kernel's seccomp_data: the call's number, and the low halves of its second and third arguments.
	var numberAt, commandAt, flagsAt uint32 = 0, 24, 32
	if cpu.IsBigEndian {
		commandAt, flagsAt = commandAt+4, flagsAt+4
	}
	const (
		load   = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		equals = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		hasBit = unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K
		answer = unix.BPF_RET | unix.BPF_K
	)
	// Jt and Jf are how many instructions to skip if a comparison is true or false.
	filter := []unix.SockFilter{
		{Code: load, K: numberAt},
		{Code: equals, K: unix.SYS_FSYNC, Jt: 2},
		{Code: equals, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: equals, K: unix.SYS_SYNCFS, Jf: 1},
		{Code: answer, K: unix.SECCOMP_RET_ERRNO}, // the error number 0 is success
		{Code: equals, K: unix.SYS_FCNTL, Jf: 5},
		{Code: load, K: commandAt},
		{Code: equals, K: unix.F_SETFL, Jf: 3},
		{Code: load, K: flagsAt},
		{Code: hasBit, K: unix.O_DIRECT, Jf: 1},
		{Code: answer, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EINVAL)},
		{Code: answer, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}

	// A thread may install a filter without privileges once it has given up gaining any.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != nil {
		return false
	}
	// Without SPEC_ALLOW, kernels before 5.16 would slow the process down as they do a sandbox.
	const flags = unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
	result, _, _ := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	return result == 0
}

// The kernel would answer each of these calls with EBADF, so any other result is the filter's.
func TestOnlySyncsAreSkipped(t *testing.T) {
	if !skipSyncs() {
		t.Skip("this system has no seccomp filters")
	}
	const closed = 1 << 30
	fcntl := func(command, flags int) error {
		_, err := unix.FcntlInt(closed, command, flags)
		return err
	}
	for name, c := range map[string]struct{ got, want error }{
		"fsync":           {unix.Fsync(closed), nil},
		"fdatasync":       {unix.Fdatasync(closed), nil},
		"syncfs":          {unix.Syncfs(closed), nil},
		"O_DIRECT":        {fcntl(unix.F_SETFL, unix.O_DIRECT|unix.O_APPEND), unix.EINVAL},
		"another flag":    {fcntl(unix.F_SETFL, unix.O_NONBLOCK), unix.EBADF},
		"another command": {fcntl(unix.F_GETFL, unix.O_DIRECT), unix.EBADF},
		"another call":    {unix.Ftruncate(closed, 0), unix.EBADF},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("%s: %v, want %v", name, c.got, c.want)
		}
	}
}
