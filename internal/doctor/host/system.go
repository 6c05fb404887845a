package host

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/histogram"
	"github.com/chronik/chronik/internal/vfs"
)

// System reads Linux's /proc. Other systems have no such files, and so tell nothing.
type System struct{ proc fs.FS }

// This is the system that the process runs on.
func This() System { return System{os.DirFS("/proc")} }

// Files counts the open files of the process, and reads their limit.
func (s System) Files() Files {
	open, _ := fs.ReadDir(s.proc, "self/fd") // none: not known
	return Files{Open: int64(len(open)), OpenMax: numberAfter(s.read("self/limits"), "Max open files")}
}

// Memory has the machine's memory as the limit. A node knows its container's from its settings.
func (s System) Memory() Memory {
	machine, process := s.read("meminfo"), s.read("self/status")
	return Memory{
		LimitBytes: numberAfter(machine, "MemTotal:") << 10, AvailableBytes: numberAfter(machine, "MemAvailable:") << 10,
		UsedBytes: numberAfter(process, "RssAnon:") << 10, SwappedBytes: numberAfter(process, "VmSwap:") << 10,
	}
}

// Directory describes the file system below an absolute path.
func (s System) Directory(files vfs.FS, path string) Directory {
	d := Directory{Path: path}
	if usage, err := files.Usage(path); err == nil {
		d.TotalBytes, d.FreeBytes = int64(usage.TotalBytes), int64(usage.FreeBytes)
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		d.FileSystem, d.NoFlush = mountOf(s.read("self/mounts"), resolved)
	}
	return d
}

// SyncsOf sums up a histogram of nanoseconds.
func SyncsOf(took histogram.Snapshot) Syncs {
	median, _ := took.Quantile(0.5) // Count tells whether there is any
	p99, _ := took.Quantile(0.99)
	return Syncs{Count: took.Count(), Median: time.Duration(median), P99: time.Duration(p99)}
}

func (s System) read(name string) string {
	content, _ := fs.ReadFile(s.proc, name) // nothing: not known
	return string(content)
}

// numberAfter is the first number of the line that begins with label; 0 if there is none.
func numberAfter(text, label string) int64 {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, label); ok {
			word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			n, _ := strconv.ParseInt(word, 10, 64)
			return n
		}
	}
	return 0
}

// mountOf finds the innermost mount around a path. Of two at one place, the later hides the earlier.
func mountOf(mounts, path string) (fileSystem, noFlush string) {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
	longest := 0
	for line := range strings.Lines(mounts) {
		fields := strings.Fields(line) // device, place, type, options
		if len(fields) < 4 {
			continue
		}
		place := strings.TrimSuffix(unescape.Replace(fields[1]), "/") + "/"
		if len(place) < longest || !strings.HasPrefix(path+"/", place) {
			continue
		}
		longest, fileSystem, noFlush = len(place), fields[2], ""
		for option := range strings.SplitSeq(fields[3], ",") {
			if slices.Contains([]string{"nobarrier", "barrier=0", "fsync_mode=nobarrier", "volatile", "fsync=volatile", "nostrictsync"}, option) {
				noFlush = option
			}
		}
	}
	return fileSystem, noFlush
}
