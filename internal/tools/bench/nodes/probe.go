package nodes

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
)

// The probe overwrites one block, which costs a disk the least, and rests between two writes.
const probeBytes, probeRest = 4 << 10, 20 * time.Millisecond

// ProbeDisk writes and fsyncs a file beside the nodes' directories, again and again until ctx ends.
func (n *Measured) ProbeDisk(ctx context.Context) (all []comparison.DiskSync, err error) {
	f, err := os.CreateTemp(n.Dir, "probe")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	block := make([]byte, probeBytes)
	for retry.Sleep(ctx, probeRest) == nil {
		began := time.Now()
		if _, err := f.WriteAt(block, 0); err != nil {
			return nil, err
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		all = append(all, comparison.DiskSync{Began: began, Took: time.Since(began)})
	}
	return all, nil
}
