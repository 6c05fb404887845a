//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// Empty deletes everything on the disk, as if it were replaced. The node must be down. When it restarts, it joins the
// cluster instead of bootstrapping.
func (n *Node) Empty() error {
	n.mu.Lock()
	n.server.DisableBootstrap()
	n.mu.Unlock()
	return n.ChangeFiles(func(dir string) error { return errors.Join(removeContent(dir), syncTree(dir)) })
}

// ChangeFiles calls change with the disk's directory. The disk does not lose power meanwhile.
func (n *Node) ChangeFiles(change func(dir string) error) error {
	n.diskMu.Lock()
	defer n.diskMu.Unlock()
	return change(n.Dir())
}

// SaveCopy copies everything on the disk, like a snapshot of a volume. A running node is paused meanwhile.
func (n *Node) SaveCopy() error {
	return n.ChangeFiles(func(dir string) (err error) {
		n.mu.Lock() // so that nobody starts or resumes the node
		defer n.mu.Unlock()
		if n.runsLocked() {
			if err := n.server.Pause(); err != nil {
				return err
			}
			if n.pauses == 0 {
				defer func() { err = errors.Join(err, n.server.Resume()) }()
			}
		}
		// SIGSTOP lets a rename or a removal finish, which the first attempt may stumble over.
		for range 2 {
			if err = errors.Join(os.RemoveAll(n.copyDir()), copyTree(dir, n.copyDir())); err == nil {
				break
			}
		}
		return err
	})
}

// RestoreCopy replaces everything on the disk with what SaveCopy has saved. The node must be down.
func (n *Node) RestoreCopy() error {
	return n.ChangeFiles(func(dir string) error {
		return errors.Join(removeContent(dir), copyTree(n.copyDir(), dir), syncTree(dir))
	})
}

func (n *Node) copyDir() string { return filepath.Join(n.work, "copy") }

// copyTree keeps modes and times, unlike os.CopyFS.
func copyTree(from, to string) error {
	if out, err := exec.Command("cp", "-RT", "--preserve=mode,timestamps", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w: %s", from, err, out)
	}
	return nil
}

func removeContent(dir string) error {
	names, err := os.ReadDir(dir)
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name.Name())))
	}
	return err
}

// syncTree fsyncs a directory and everything below it, so that a power loss does not undo a change.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return f.Sync()
	})
}
