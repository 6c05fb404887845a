//go:build unix

package s3store

import (
	"os/exec"
	"syscall"
)

// cancelWithChildren makes the end of a command's context kill the processes that it has started too. Otherwise each
// run of a script that hangs would leave some behind.
func cancelWithChildren(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
