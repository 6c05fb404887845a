package nodes

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// device is a block device, or a partition of one.
type device struct {
	root   string // the directory that has sys and proc
	number string // major:minor
}

// deviceOf returns the device that holds a directory. It fails for a file system that has none, such as tmpfs or overlayfs.
func deviceOf(dir string) (device, error) {
	number, err := deviceNumber(dir)
	if err != nil {
		return device{}, err
	}
	d := device{root: "/", number: number}
	if _, err := d.writes(); err != nil {
		return device{}, fmt.Errorf("%s is on no block device: %w", dir, err)
	}
	return d, nil
}

// writes returns how many write requests the device has completed, as iostat counts them: after the kernel has merged
// adjacent ones, and whichever process or kernel thread caused them.
func (d device) writes() (int64, error) {
	text, err := os.ReadFile(d.file("stat"))
	if err != nil {
		return 0, err
	}
	const writes = 4 // Linux's Documentation/block/stat.rst
	fields := strings.Fields(string(text))
	if len(fields) <= writes {
		return 0, fmt.Errorf("device %s has no count of writes in %q", d.number, text)
	}
	return strconv.ParseInt(fields[writes], 10, 64)
}

// wholeDisk returns the major:minor of the device, or of its disk if it is a partition. A cgroup limits whole disks only.
func (d device) wholeDisk() (string, error) {
	if _, err := os.Stat(d.file("partition")); err != nil {
		return d.number, nil //nolint:nilerr // only a partition has that file
	}
	number, err := os.ReadFile(d.file("../dev"))
	return strings.TrimSpace(string(number)), err
}

// file returns the path of one of the device's files in sysfs. It is not cleaned, because ".." follows a symbolic link.
func (d device) file(name string) string {
	return filepath.Join(d.root, "sys/dev/block", d.number) + "/" + name
}
