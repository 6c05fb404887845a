package nodes

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"
)

// removalsMax is how many partitions are removed at once. A file system that discards freed blocks waits for the disk for each
// file, and there may be tens of thousands.
const removalsMax = 32

// removeData empties the nodes' data directories.
func (n *Measured) removeData() error {
	var g errgroup.Group
	g.SetLimit(removalsMax)
	for _, node := range n.Nodes {
		entries, _ := os.ReadDir(node.DataDir) // a node that never started has none
		for _, e := range entries {
			g.Go(func() error { return os.RemoveAll(filepath.Join(node.DataDir, e.Name())) })
		}
	}
	return g.Wait()
}

// Sync fsyncs the nodes' files.
func (n *Measured) Sync(ctx context.Context) error { return eachFile(ctx, n.Dir, (*os.File).Sync) }

// DropCaches evicts the nodes' files.
func (n *Measured) DropCaches(ctx context.Context) error { return Evict(ctx, n.Dir) }

// eachFile calls do for each file below a directory. It skips files that are removed meanwhile.
func eachFile(ctx context.Context, dir string, do func(*os.File) error) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil && e.Type().IsRegular() {
			err = withFile(path, do)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

func withFile(path string, do func(*os.File) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(do(f), f.Close())
}
