package vfs

import "io"

// RetryFunc is called after an operation has failed from a shortage for the tries-th time. It may free resources and
// wait. If it returns true, the operation is retried. It runs on the operation's goroutine, with whatever locks that
// holds.
type RetryFunc func(op Op, shortage Shortage, err error, tries int) bool

// NewRetrying wraps a file system, so that operations which fail for lack of open files, memory or space are retried
// as long as retry returns true. Code that writes a log or its metadata then need not handle such an error at every
// point.
//
// Syncs are not repeated: after one has failed, the next may report success although data is
// lost.
func NewRetrying(fs FS, retry RetryFunc) FS { return &retryingFS{fs, retry} }

type retryingFS struct {
	fs    FS
	retry RetryFunc
}

// do repeats an operation.
func (p *retryingFS) do(op Op, do func() error) error {
	for tries := 1; ; tries++ {
		err := do()
		if err == nil {
			return nil
		}
		if shortage := ShortageOf(err); shortage == NoShortage || !p.retry(op, shortage, err, tries) {
			return err
		}
	}
}

func (p *retryingFS) open(kind OpKind, name string, open func(string) (File, error)) (f File, err error) {
	err = p.do(Op{Kind: kind, Name: name}, func() (err error) { f, err = open(name); return err })
	if err != nil {
		return nil, err
	}
	return &retryingFile{f, name, p}, nil
}

func (p *retryingFS) Create(name string) (File, error) { return p.open(OpCreate, name, p.fs.Create) }
func (p *retryingFS) Open(name string) (File, error)   { return p.open(OpOpen, name, p.fs.Open) }

func (p *retryingFS) OpenReadWrite(name string) (File, error) {
	return p.open(OpOpenReadWrite, name, p.fs.OpenReadWrite)
}

func (p *retryingFS) named(kind OpKind, name string, do func(string) error) error {
	return p.do(Op{Kind: kind, Name: name}, func() error { return do(name) })
}

func (p *retryingFS) Remove(name string) error    { return p.named(OpRemove, name, p.fs.Remove) }
func (p *retryingFS) RemoveAll(name string) error { return p.named(OpRemoveAll, name, p.fs.RemoveAll) }
func (p *retryingFS) MkdirAll(dir string) error   { return p.named(OpMkdirAll, dir, p.fs.MkdirAll) }

// SyncDir is repeated if the directory could not be opened.
func (p *retryingFS) SyncDir(dir string) error { return p.named(OpSyncDir, dir, p.fs.SyncDir) }

func (p *retryingFS) Rename(oldName, newName string) error {
	return p.do(Op{Kind: OpRename, Name: oldName, NewName: newName}, func() error { return p.fs.Rename(oldName, newName) })
}

func (p *retryingFS) Link(oldName, newName string) error {
	return p.do(Op{Kind: OpLink, Name: oldName, NewName: newName}, func() error { return p.fs.Link(oldName, newName) })
}

func (p *retryingFS) ReadDir(dir string) (found []Info, err error) {
	err = p.do(Op{Kind: OpReadDir, Name: dir}, func() (err error) { found, err = p.fs.ReadDir(dir); return err })
	return found, err
}

func (p *retryingFS) Stat(name string) (found Info, err error) {
	err = p.do(Op{Kind: OpStat, Name: name}, func() (err error) { found, err = p.fs.Stat(name); return err })
	return found, err
}

func (p *retryingFS) Lock(name string) (lock io.Closer, err error) {
	err = p.do(Op{Kind: OpLock, Name: name}, func() (err error) { lock, err = p.fs.Lock(name); return err })
	return lock, err
}

func (p *retryingFS) Volume(dir string) (v Volume, err error) {
	err = p.do(Op{Kind: OpVolume, Name: dir}, func() (err error) { v, err = p.fs.Volume(dir); return err })
	return v, err
}

// Usage is not repeated: its callers can do without.
func (p *retryingFS) Usage(dir string) (Usage, error) { return p.fs.Usage(dir) }

// retryingFile is a file that a retryingFS has opened. Methods that are not repeated go straight to
// the file, such as ReadCached, which has to be fast.
type retryingFile struct {
	File
	name string
	fs   *retryingFS
}

func (f *retryingFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	if err == nil {
		return n, nil
	}
	return f.retryTransfer(OpRead, p, off, n, err, f.File.ReadAt)
}

func (f *retryingFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	if err == nil {
		return n, nil
	}
	return f.retryTransfer(OpWrite, p, off, n, err, f.File.WriteAt)
}

// retryTransfer retries the rest of a read or write whose first error came after n bytes.
func (f *retryingFile) retryTransfer(
	kind OpKind, p []byte, off int64, n int, err error, transfer func([]byte, int64) (int, error),
) (int, error) {
	op := Op{Kind: kind, Name: f.name, Offset: off, Size: int64(len(p))}
	for tries := 1; err != nil; tries++ {
		if shortage := ShortageOf(err); shortage == NoShortage || !f.fs.retry(op, shortage, err, tries) {
			return n, err
		}
		var more int
		more, err = transfer(p[n:], off+int64(n))
		n += more
	}
	return n, nil
}

func (f *retryingFile) Size() (size int64, err error) {
	err = f.fs.do(Op{Kind: OpSize, Name: f.name}, func() (err error) { size, err = f.File.Size(); return err })
	return size, err
}

func (f *retryingFile) Truncate(size int64) error {
	return f.fs.do(Op{Kind: OpTruncate, Name: f.name, Size: size}, func() error { return f.File.Truncate(size) })
}
