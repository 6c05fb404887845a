package rot

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Damage describes one damaged file or directory.
type Damage struct {
	Path string // below the directory that was damaged
	At   int64  // the offset of the first damaged byte
	How  string
}

// removed is the How of what is gone altogether.
const removed = "removed"

// String is a phrase.
func (d Damage) String() string {
	if d.How == removed {
		return d.Path + ": " + removed
	}
	return fmt.Sprintf("%s: %s at %d", d.Path, d.How, d.At)
}

// FlipBits flips one bit each in some files of partitions below dir, most of them logs.
func FlipBits(dir string, seed uint64) ([]Damage, error) {
	return damage(dir, seed, itself, inPlace(func(f *os.File, size int64, rng *rand.Rand) (Damage, error) {
		at, bit := rng.Int64N(size), rng.IntN(8)
		var b [1]byte
		if _, err := f.ReadAt(b[:], at); err != nil {
			return Damage{}, err
		}
		b[0] ^= 1 << bit
		_, err := f.WriteAt(b[:], at)
		return Damage{At: at, How: fmt.Sprintf("bit %d flipped", bit)}, err
	}))
}

// Truncate cuts some files of partitions below dir off.
func Truncate(dir string, seed uint64) ([]Damage, error) {
	return damage(dir, seed, itself, inPlace(func(f *os.File, size int64, rng *rand.Rand) (Damage, error) {
		at := rng.Int64N(size)
		return Damage{At: at, How: fmt.Sprintf("cut from %d bytes", size)}, f.Truncate(at)
	}))
}

// RemoveFiles removes some files of partitions below dir.
func RemoveFiles(dir string, seed uint64) ([]Damage, error) { return damage(dir, seed, itself, remove) }

// RemoveDirectories removes some directories of partitions below dir, most of them with records.
func RemoveDirectories(dir string, seed uint64) ([]Damage, error) {
	return damage(dir, seed, filepath.Dir, remove)
}

func itself(file string) string { return file }

// action damages one file or directory.
type action func(path string, rng *rand.Rand) (Damage, error)

// filesMax is how many files are damaged at most.
const filesMax = 5

// damage picks some files, and damages what target returns for each, once at most.
func damage(dir string, seed uint64, target func(file string) string, do action) ([]Damage, error) {
	rng := rand.New(rand.NewPCG(seed, 0))
	logs, others, err := files(dir)
	if err != nil {
		return nil, err
	}
	var done []Damage
	for range 1 + rng.IntN(filesMax) {
		from := logs
		if len(logs) == 0 || len(others) > 0 && rng.IntN(4) == 0 {
			from = others
		}
		if len(from) == 0 {
			break
		}
		path := target(from[rng.IntN(len(from))])
		hit := func(file string) bool { return target(file) == path }
		logs, others = slices.DeleteFunc(logs, hit), slices.DeleteFunc(others, hit)
		d, err := do(filepath.Join(dir, path), rng)
		if err != nil {
			return done, err
		}
		d.Path = path
		done = append(done, d)
	}
	return done, nil
}

// inPlace returns the action that opens a file, changes it and fsyncs it.
func inPlace(change func(f *os.File, size int64, rng *rand.Rand) (Damage, error)) action {
	return func(path string, rng *rand.Rand) (Damage, error) {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return Damage{}, err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return Damage{}, err
		}
		d, err := change(f, info.Size(), rng)
		return d, errors.Join(err, f.Sync())
	}
}

// remove removes a file or a directory with all in it.
func remove(path string, _ *rand.Rand) (Damage, error) {
	parent, err := os.Open(filepath.Dir(path))
	if err != nil {
		return Damage{}, err
	}
	defer parent.Close()
	return Damage{How: removed}, errors.Join(os.RemoveAll(path), parent.Sync())
}

// files lists the non-empty files of partitions by name: the log segments, and all others.
func files(dir string) (logs, others []string, err error) {
	partition := regexp.MustCompile(`-\d+$`)
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		below, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		parent := filepath.Base(filepath.Dir(path))
		info, err := entry.Info()
		switch {
		case err != nil:
			return err
		case info.Size() == 0 || !partition.MatchString(parent) || strings.HasPrefix(parent, "__cluster_metadata"):
		case filepath.Ext(path) == ".log":
			logs = append(logs, below)
		default:
			others = append(others, below)
		}
		return nil
	})
	return logs, others, err
}
