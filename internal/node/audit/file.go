package audit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// FileSink appends lines to a file. It opens the file for each write, so logrotate may rename, remove or truncate it
// without a signal.
type FileSink struct {
	Path string
	// RotateBytes, unless it is 0, is the size at which the file replaces Path.old, so that events cannot fill the disk.
	RotateBytes int64
}

// Check makes the file. It returns an error if the operator has to fix something before anything can be written.
func (s FileSink) Check() error { return s.write(nil) }

// Write implements Sink. It leaves the write behind when ctx ends, so that a file system that hangs cannot keep the node from stopping.
func (s FileSink) Write(ctx context.Context, lines [][]byte) error {
	done := make(chan error, 1)
	go func() { done <- s.write(lines) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("audit.log.file: %w", ctx.Err())
	}
}

func (s FileSink) write(lines [][]byte) error {
	if info, err := os.Lstat(s.Path); err == nil && s.RotateBytes > 0 && info.Mode().IsRegular() && info.Size() >= s.RotateBytes {
		if err := os.Rename(s.Path, s.Path+".old"); err != nil {
			return fmt.Errorf("audit.log.file.rotate.bytes: %w", err)
		}
	}
	file, err := os.OpenFile(s.Path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err == nil {
		err = errors.Join(appendLines(file, lines), file.Close())
	}
	if err != nil {
		return fmt.Errorf("audit.log.file: %w", err)
	}
	return nil
}

func appendLines(file *os.File, lines [][]byte) error {
	info, err := file.Stat()
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is no regular file", file.Name())
	case len(lines) == 0:
		return nil
	}
	last := []byte{'\n'}
	if info.Size() == 0 { // its name may be new
		err = vfs.OS().SyncDir(filepath.Dir(file.Name()))
	} else {
		_, err = file.ReadAt(last, info.Size()-1)
	}
	if err != nil {
		return err
	}
	var text []byte
	if last[0] != '\n' { // a crash or a full disk has cut a line, which must not spoil the next
		text = append(text, '\n')
	}
	for _, line := range lines {
		text = append(append(text, line...), '\n')
	}
	if _, err := file.Write(text); err != nil {
		return err
	}
	return file.Sync()
}
