package warmup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// JVMs returns a function for Run: the mean compilation time of these HotSpot processes on Linux. It reads the
// counters that jstat reads, and so needs no JMX port.
func JVMs(pids ...int) func() (time.Duration, error) {
	return func() (mean time.Duration, err error) {
		for _, pid := range pids {
			own, err := compilationOf(pid)
			if err != nil {
				return 0, fmt.Errorf("compilation time of process %d: %w", pid, err)
			}
			mean += own / time.Duration(len(pids))
		}
		return mean, nil
	}
}

func compilationOf(pid int) (time.Duration, error) {
	pattern := fmt.Sprint("/tmp/hsperfdata_*/", pid) // HotSpot ignores $TMPDIR
	files, _ := filepath.Glob(pattern)               // the pattern is valid
	if len(files) == 0 {
		return 0, fmt.Errorf("there is no %s: it must be a running JVM without -XX:-UsePerfData", pattern)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		return 0, err
	}
	return compilationIn(data)
}

// The layout of a hsperfdata file, from HotSpot's perfMemory.hpp.
const (
	prologueBytes = 32
	firstEntryAt  = 24
	entryBytes    = 20 // of an entry's header, which begins with the entry's length
	nameOffsetAt  = 4
	dataOffsetAt  = 16
)

// compilationIn returns the compilation time in the content of a hsperfdata file.
func compilationIn(data []byte) (time.Duration, error) {
	ticks, found := counter(data, "java.ci.totalTime")
	perSecond, _ := counter(data, "sun.os.hrt.frequency")
	if !found || perSecond == 0 {
		return 0, errors.New("its counters have no java.ci.totalTime: wait until the JVM has started")
	}
	return time.Duration(float64(ticks) / float64(perSecond) * float64(time.Second)), nil
}

// counter returns the value of a 64-bit counter.
func counter(data []byte, name string) (value uint64, found bool) {
	if len(data) < prologueBytes {
		return 0, false
	}
	// from returns the part of b that begins at the offset which is stored at b[at:].
	from := func(b []byte, at int) []byte {
		return b[min(int64(binary.NativeEndian.Uint32(b[at:])), int64(len(b))):]
	}
	for entry := from(data, firstEntryAt); len(entry) >= entryBytes && binary.NativeEndian.Uint32(entry) > 0; entry = from(entry, 0) {
		if stored := from(entry, dataOffsetAt); len(stored) >= 8 && bytes.HasPrefix(from(entry, nameOffsetAt), []byte(name+"\x00")) {
			return binary.NativeEndian.Uint64(stored), true
		}
	}
	return 0, false
}
