//go:build unix

package nodes

import "syscall"

// Pause has the process stand still; its connections stay open.
func (p *Process) Pause() error { return p.Signal(syscall.SIGSTOP) }

// Resume lets a paused process go on.
func (p *Process) Resume() error { return p.Signal(syscall.SIGCONT) }
