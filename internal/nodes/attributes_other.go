//go:build unix && !linux

package nodes

import "syscall"

// attributes give a process a group of its own; only Linux kills it with this one.
func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
