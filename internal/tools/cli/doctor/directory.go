package doctor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/platform/histogram"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The directory test ends after testSyncs fsyncs of one block each, or after testMax.
const (
	testSyncs      = 200
	testBlockBytes = 4 << 10
	testMax        = time.Second
)

// describeDirectory describes this machine as a node running in dir would. To measure fsync latency it appends to a temporary
// file there, syncing as a log does.
func describeDirectory(ctx context.Context, files vfs.FS, dir string) (*host.Page, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if info, err := files.Stat(dir); err != nil {
		return nil, err
	} else if !info.IsDir {
		return nil, fmt.Errorf("%s is not a directory", dir)
	}
	system, took := host.This(), histogram.New(histogram.Durations())
	d := system.Directory(files, dir)
	if err := timeSyncs(ctx, files, dir, took); err != nil {
		d.Failure = err.Error()
	}
	return &host.Page{Directories: []host.Directory{d}, Syncs: host.SyncsOf(took.Snapshot()), Files: system.Files(),
		Memory: system.Memory(), InImage: system.InImage()}, context.Cause(ctx)
}

func timeSyncs(ctx context.Context, files vfs.FS, dir string, took *histogram.Histogram) (err error) {
	name := filepath.Join(dir, ".chronik-doctor-"+rand.Text())
	file, err := files.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close(), files.Remove(name)) }()
	block := make([]byte, testBlockBytes)
	_, _ = rand.Read(block) // never fails; a file system might not store zeros at all
	until := time.Now().Add(testMax)
	for i := int64(0); i < testSyncs && time.Now().Before(until) && ctx.Err() == nil; i++ {
		if _, err := file.WriteAt(block, i*testBlockBytes); err != nil {
			return err
		}
		began := time.Now()
		if err := file.SyncData(); err != nil {
			return err
		}
		took.Observe(int64(time.Since(began)))
	}
	return files.SyncDir(dir)
}
