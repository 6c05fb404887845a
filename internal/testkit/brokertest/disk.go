package brokertest

import "github.com/chronik/chronik/internal/platform/vfs"

// CachedDisk returns the machine's file system without the operations that wait for its disk: nothing is synced, reserved,
// evicted or written past the page cache. A broker inside a test never loses power, so its files read the same, and the test
// is as fast beside a busy disk. It is the default here; a test of the real disk passes vfs.OS.
func CachedDisk() vfs.FS { return cachedFS{vfs.OS()} }

type cachedFS struct{ vfs.FS }

// Unwrap lets vfs see that the files are the operating system's, for their modes and mounts.
func (c cachedFS) Unwrap() vfs.FS { return c.FS }

func (c cachedFS) Create(name string) (vfs.File, error) { return cached(c.FS.Create(name)) }

func (c cachedFS) Open(name string) (vfs.File, error) { return cached(c.FS.Open(name)) }

func (c cachedFS) OpenReadWrite(name string) (vfs.File, error) {
	return cached(c.FS.OpenReadWrite(name))
}

// SyncDir fails for a directory that is not there, as a real sync does.
func (c cachedFS) SyncDir(dir string) error {
	_, err := c.Stat(dir)
	return err
}

func (cachedFS) Volume(string) (vfs.Volume, error) { return cachedVolume{}, nil }

type cachedVolume struct{}

func (cachedVolume) Sync() error  { return nil }
func (cachedVolume) Close() error { return nil }

type cachedFile struct{ vfs.File }

func cached(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return cachedFile{f}, nil
}

// Unwrap is for vfs.OSFile.
func (f cachedFile) Unwrap() vfs.File { return f.File }

func (cachedFile) Sync() error                  { return nil }
func (cachedFile) SyncData() error              { return nil }
func (cachedFile) Preallocate(_, _ int64) error { return nil }
func (cachedFile) Uncached()                    {}
func (cachedFile) Evict(_, _ int64)             {}
