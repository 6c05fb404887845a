package nodes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
)

// Program describes how to start a process. It can be started any number of times.
type Program struct {
	// Name identifies the process in errors, such as "node 2".
	Name string
	// Args are the executable and its arguments.
	Args []string
	// Argv0 overrides the name under which the program sees itself, if not empty.
	Argv0 string
	// Env is added to our environment, of which CHRONIK_SLOW and CHRONIK_LONG are left out.
	Env []string
	// Dir is the working directory. If empty, ours is used.
	Dir string
	// CleanExitCode is the exit code after a requested, clean shutdown.
	CleanExitCode int

	// Log is the path of a file to which the output is appended.
	Log string
	// Line is called for each line of output if Log is empty, always by the same goroutine. It must not retain text.
	Line func(text []byte)
}

// Start runs the program, and does not wait until it serves.
func (p Program) Start() (*Process, error) {
	r := &Process{program: p, ended: make(chan struct{})}
	r.command = exec.Command(p.Args[0], p.Args[1:]...)
	if p.Argv0 != "" {
		r.command.Args[0] = p.Argv0
	}
	r.command.Env, r.command.Dir, r.command.SysProcAttr = append(inherited(), p.Env...), p.Dir, attributes()
	if p.Log == "" {
		lines := &lineWriter{line: r.output.lineHandler(p.Line)}
		r.command.Stdout, r.command.Stderr, r.output.lines = lines, lines, lines
	} else {
		// Errors quote the end of the log through this open file, because its directory may be deleted by then.
		file, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600)
		if err != nil {
			return nil, err
		}
		if err := r.output.useFile(file); err != nil {
			return nil, errors.Join(err, file.Close())
		}
		r.command.Stdout, r.command.Stderr = file, file
	}
	started := make(chan error)
	go r.run(started)
	if err := <-started; err != nil {
		return nil, errors.Join(fmt.Errorf("start %s: %w", p.Name, err), r.output.finish())
	}
	return r, nil
}

// inherited returns our environment without the variables that select tests. A node would warn of them as unknown settings.
func inherited() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "CHRONIK_SLOW=") || strings.HasPrefix(variable, "CHRONIK_LONG=")
	})
}

// run starts the process and waits for its end, on a thread that nothing else uses: Linux kills
// the process when the thread that started it ends.
func (p *Process) run(started chan<- error) {
	runtime.LockOSThread() // never unlocked, so the thread ends with this goroutine
	err := p.command.Start()
	started <- err
	if err != nil {
		return
	}
	_ = p.command.Wait() // ProcessState has the same information
	p.outputErr = p.output.finish()
	close(p.ended)
}
