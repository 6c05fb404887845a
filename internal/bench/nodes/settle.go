package nodes

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Settle writes back what the nodes have written, and has the system forget it in memory.
func (n *nodes) Settle(ctx context.Context) error {
	return n.eachFile(ctx, func(f *os.File) error { return errors.Join(f.Sync(), forget(f)) })
}

// Sync writes back what the nodes have written.
func (n *nodes) Sync(ctx context.Context) error { return n.eachFile(ctx, (*os.File).Sync) }

// eachFile passes over files that a node removes meanwhile.
func (n *nodes) eachFile(ctx context.Context, do func(*os.File) error) error {
	return filepath.WalkDir(n.Dir, func(path string, e fs.DirEntry, err error) error {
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
