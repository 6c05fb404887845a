package groups

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
)

// journal is what the members of a group have noted. They all append to one file, so its lines
// are in the order in which things have happened. A line is a member's name and one of:
//
//	assigned|revoked|lost PARTITION
//	read PARTITION OFFSET
//	delivered PARTITION OFFSET COUNT
//	accept|release|reject|renew PARTITION OFFSET  once the broker has confirmed it
//	refused PARTITION OFFSET ERROR
//	left
//	failed WHY
//
// The rules: a partition has one owner at a time, and nobody else reads it; no offset is skipped;
// no record is delivered after it was accepted or rejected; no member fails.
type journal struct {
	// gone are the members that a check has removed from the group. They cannot revoke their
	// partitions, and they may fail.
	gone map[string]bool
	// sealsLate has acknowledgements count only from the next call of seal. A client may still
	// hand out what it has fetched from a dead leader, after another has accepted it at the new one.
	sealsLate bool

	lines    []string          // all but the reads
	owners   map[string]string // by partition
	next     map[string]int64  // the first offset that nobody has read, by partition
	repeated int               // reads of what was read before
	finished map[string]bool   // of each record that was delivered, by partition and offset
	unsealed []string          // keys of finished
	rest     string            // of a line that is being written
}

func newJournal() *journal {
	return &journal{gone: map[string]bool{}, owners: map[string]string{}, next: map[string]int64{}, finished: map[string]bool{}}
}

// read consumes new lines, up to the first that breaks a rule. It passes all but "read" lines to show.
func (j *journal) read(from io.Reader, show func(string)) error {
	data, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	lines := strings.Split(j.rest+string(data), "\n")
	j.rest = lines[len(lines)-1]
	for _, entry := range lines[:len(lines)-1] {
		var words [4]string
		copy(words[:], strings.Fields(entry))
		if words[1] != "read" {
			j.lines = append(j.lines, entry)
			show(entry)
		}
		if err := j.apply(words[0], words[1], words[2], words[3]); err != nil {
			return fmt.Errorf("%s: %w", entry, err)
		}
	}
	return nil
}

func (j *journal) apply(name, event, partition, offset string) error {
	switch owner := j.owners[partition]; event {
	case "assigned":
		j.owners[partition] = name
		return harness.ErrorUnless(owner == "" || owner == name || j.gone[owner], "%s still owns it", owner)
	case "revoked", "lost":
		if owner == name {
			delete(j.owners, partition)
		}
	case "read":
		if owner != name && !j.gone[name] {
			return fmt.Errorf("the owner is %q", owner)
		}
		return j.advance(partition, offset)
	case "delivered":
		again := j.finished[partition+" "+offset]
		j.finished[partition+" "+offset] = false
		return harness.ErrorUnless(!again, "it was acknowledged before")
	case "accept", "reject":
		j.unsealed = append(j.unsealed, partition+" "+offset)
		if !j.sealsLate {
			j.seal()
		}
	case "failed":
		return harness.ErrorUnless(j.gone[name], "the member has ended")
	}
	return nil
}

// seal forbids further deliveries of all that was acknowledged so far.
func (j *journal) seal() {
	for _, record := range j.unsealed {
		j.finished[record] = true
	}
	j.unsealed = nil
}

func (j *journal) advance(partition, offset string) error {
	switch at, err := strconv.ParseInt(offset, 10, 64); {
	case err != nil:
		return err
	case at > j.next[partition]:
		return fmt.Errorf("nobody has read offset %d", j.next[partition])
	case at < j.next[partition]:
		j.repeated++
	default:
		j.next[partition]++
	}
	return nil
}

// count is how many lines begin with a pattern.
func (j *journal) count(pattern string) int {
	return len(regexp.MustCompile("(?m)^"+pattern).FindAllStringIndex(checks.Text(j.lines), -1))
}
