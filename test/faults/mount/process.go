//go:build linux

package mount

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/chronik/chronik/test/faults/disk"
)

// Process is the parent's handle for a disk that runs in its own process. It is not safe for concurrent use.
type Process struct {
	Dir string // where it is mounted

	process *exec.Cmd
	in      io.WriteCloser
	out     *json.Decoder
}

// Start runs a command that calls Serve with its standard input and output, and waits
// until the disk is mounted on dir.
func Start(command []string, dir string) (*Process, error) {
	p := &Process{Dir: dir, process: exec.Command(command[0], command[1:]...)}
	p.process.Stderr = os.Stderr
	// Ctrl+C must reach only the parent, which then closes the disk.
	p.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if p.in, err = p.process.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.out = json.NewDecoder(out)
	if err := p.process.Start(); err != nil {
		return nil, fmt.Errorf("start a disk: %w", err)
	}
	if _, err := p.readAnswer(); err != nil {
		return nil, errors.Join(fmt.Errorf("mount a disk on %s: %w", dir, err), p.Close())
	}
	return p, nil
}

func (p *Process) readAnswer() (answer, error) {
	var a answer
	if err := p.out.Decode(&a); err != nil {
		return a, err
	}
	if a.Error != "" {
		return a, errors.New(a.Error)
	}
	return a, nil
}

func (p *Process) ask(r request) (answer, error) {
	if err := json.NewEncoder(p.in).Encode(r); err != nil {
		return answer{}, fmt.Errorf("disk %s: %w", p.Dir, err)
	}
	a, err := p.readAnswer()
	if err != nil {
		err = fmt.Errorf("disk %s: %s: %w", p.Dir, r.Do, err)
	}
	return a, err
}

// LosePower takes away what was not synced. No process may use the disk.
func (p *Process) LosePower(seed uint64) (disk.Loss, error) {
	a, err := p.ask(request{Do: losePower, Seed: seed})
	return a.Loss, err
}

// Fill limits the free space to left bytes.
func (p *Process) Fill(left int64) error {
	_, err := p.ask(request{Do: fillUp, Left: left})
	return err
}

// MakeRoom removes the limit that Fill has set.
func (p *Process) MakeRoom() error {
	_, err := p.ask(request{Do: makeRoom})
	return err
}

// RefuseSyncs makes every fsync fail, or succeed again.
func (p *Process) RefuseSyncs(refuse bool) error {
	do := allowSyncs
	if refuse {
		do = refuseSyncs
	}
	_, err := p.ask(request{Do: do})
	return err
}

// FailReads makes the reads of some files fail, as disk.Disk.FailReads does, although the kernel may have cached them.
func (p *Process) FailReads(files []uint64) error {
	_, err := p.ask(request{Do: failReads, Files: files})
	return err
}

// Stall delays fsyncs for a length of time, as disk.Disk.Stall does.
func (p *Process) Stall(slow disk.Slowness, length time.Duration) error {
	_, err := p.ask(request{Do: stall, Slow: slow, Length: length})
	return err
}

// ErrorCounts returns how often the disk was full, and how often an fsync failed or was delayed.
func (p *Process) ErrorCounts() (disk.ErrorCounts, error) {
	a, err := p.ask(request{Do: askErrorCounts})
	return a.ErrorCounts, err
}

// JournalCounts returns what has happened to the files of chronik's journal.
func (p *Process) JournalCounts() (disk.JournalCounts, error) {
	a, err := p.ask(request{Do: askJournalCounts})
	return a.Journal, err
}

// Close unmounts the disk, and ends its process.
func (p *Process) Close() error {
	return errors.Join(p.in.Close(), p.process.Wait())
}
