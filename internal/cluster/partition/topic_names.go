package partition

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ignoresCase reports whether a directory with these entries takes names that differ only in case for the same. A
// log directory is never empty: it has its lock.
func ignoresCase(fs vfs.FS, dir string, entries []vfs.Info) bool {
	for _, e := range entries {
		if upper := strings.ToUpper(e.Name); !slices.ContainsFunc(entries, func(o vfs.Info) bool { return o.Name == upper }) {
			_, err := fs.Stat(filepath.Join(dir, upper))
			return err == nil
		}
	}
	return false
}

// IgnoresCase reports whether one of the node's disks takes names that differ only in case for the same.
func (l *LogDirs) IgnoresCase() bool { return l.ignoresCase.Load() }

// NewTopicCheck returns a function that refuses the names of new topics for which this node's disks could make no
// directory, beside the topics of image and those that it has accepted before. It leaves the case of names to the controller
// once the node's registration tells of its disk. storage.Disk.ReserveDir protects the records whichever name is accepted.
func (l *LogDirs) NewTopicCheck(image *meta.Image) func(name string) error {
	var spellings *controller.Spellings
	if b := image.Brokers.ByID(l.node); l.IgnoresCase() && (b == nil || !b.IgnoresCase) {
		spellings = controller.SpellingsOn(image, l.node)
	}
	return func(name string) error {
		if vfs.ReservedOnWindows(name+"-0") && !filepath.IsLocal(name+"-0") {
			return wire.Errorf(kerr.InvalidTopicException,
				"topic name %q begins with a name that Windows reserves for a device, and node %d runs on it; choose another", name, l.node)
		}
		if err := spellings.Check(name); err != nil {
			return err
		}
		spellings.Add(name)
		return nil
	}
}
