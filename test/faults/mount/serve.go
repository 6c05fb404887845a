//go:build linux

package mount

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/chronik/chronik/test/faults/disk"
)

// request is a line that a disk's process is sent, and answer the line it sends back.
type request struct {
	Do     string        `json:"do"`
	Seed   uint64        `json:"seed,omitempty"`
	Left   int64         `json:"left,omitempty"`
	Files  []uint64      `json:"files,omitempty"`
	Slow   disk.Slowness `json:"slow,omitzero"`
	Length time.Duration `json:"length,omitempty"`
}

type answer struct {
	Error       string             `json:"error,omitempty"`
	Loss        disk.Loss          `json:"loss"`
	ErrorCounts disk.ErrorCounts   `json:"felt"`
	Journal     disk.JournalCounts `json:"journal"`
}

// What a disk's process can be asked for.
const (
	losePower        = "lose-power"
	fillUp           = "fill"
	makeRoom         = "make-room"
	refuseSyncs      = "refuse-syncs"
	allowSyncs       = "allow-syncs"
	failReads        = "fail-reads"
	stall            = "stall"
	askErrorCounts   = "felt"
	askJournalCounts = "journal"
)

// Serve is the main function of a disk's process. It mounts an empty disk on dir, with its backing files in store, and
// serves the requests from in until EOF.
func Serve(store, dir string, in io.Reader, out io.Writer) error {
	d, err := disk.New(store)
	if err != nil {
		return err
	}
	m, err := New(d, dir)
	if err != nil {
		return errors.Join(err, d.Close())
	}
	requests, answers := json.NewDecoder(in), json.NewEncoder(out)
	err = answers.Encode(answer{}) // it is mounted
	for err == nil {
		var r request
		if err = requests.Decode(&r); err != nil {
			break
		}
		var a answer
		if m, err = perform(r, d, m, dir, &a); err != nil {
			a.Error = err.Error()
		}
		err = errors.Join(err, answers.Encode(a))
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	// The process that asked may have died, and left processes that have files open.
	if m != nil && m.Unmount() != nil {
		err = errors.Join(err, syscall.Unmount(dir, syscall.MNT_DETACH))
	}
	return errors.Join(err, d.Close())
}

// perform serves one request. An error is fatal for the disk.
func perform(r request, d *disk.Disk, m *Mount, dir string, a *answer) (*Mount, error) {
	switch r.Do {
	case losePower:
		if err := m.Unmount(); err != nil {
			return m, err
		}
		var err error
		if a.Loss, err = d.LosePower(r.Seed); err != nil {
			return nil, err
		}
		return New(d, dir)
	case fillUp:
		d.Fill(r.Left)
	case makeRoom:
		d.Empty()
	case refuseSyncs, allowSyncs:
		d.RefuseSyncs(r.Do == refuseSyncs)
	case failReads:
		m.evict(d.FailReads(r.Files))
	case stall:
		d.Stall(r.Slow, r.Length)
	case askErrorCounts:
		a.ErrorCounts = d.ErrorCounts()
	case askJournalCounts:
		a.Journal = d.JournalCounts()
	default:
		return m, fmt.Errorf("a disk cannot %q", r.Do)
	}
	return m, nil
}
