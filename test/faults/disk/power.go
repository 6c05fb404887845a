//go:build linux

package disk

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
)

const (
	// pageBytes is what the kernel writes back at once, and sectorBytes what a disk writes
	// whole or not at all.
	pageBytes   = 4096
	sectorBytes = 512
)

// Loss is what a power loss has discarded.
type Loss struct {
	Names int   `json:"names"` // operations on names
	Files int   `json:"files"` // files whose content or length is not what it was
	Bytes int64 `json:"bytes"` // written and gone
}

// LosePower discards all or part of what was not fsynced, depending on the seed. The disk must not be mounted, because open
// files are lost too.
func (d *Disk) LosePower(seed uint64) (Loss, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	rng := rand.New(rand.NewPCG(seed, 0))
	loss := Loss{Names: d.loseNamesLocked(rng)}
	for _, n := range d.nodes {
		n.lookups, n.pins, n.links = 0, 0, 0
	}
	d.pending = nil
	surviving := map[*node]bool{}
	err := d.loseBelow(d.root, surviving, rng, &loss)
	for _, n := range d.nodes {
		if !surviving[n] {
			d.freeLocked(n)
		}
	}
	return loss, err
}

// loseNamesLocked undoes pending operations on names. For each set of linked directories it undoes all, none, or the last
// few.
func (d *Disk) loseNamesLocked(rng *rand.Rand) int {
	keep := make([]bool, len(d.pending))
	decided := make([]bool, len(d.pending))
	for first := range d.pending {
		if decided[first] {
			continue
		}
		dirs := d.linkedDirsLocked(d.pending[first][0].dir)
		var bound []int
		for i := first; i < len(d.pending); i++ {
			if d.pending[i].touches(dirs) {
				bound, decided[i] = append(bound, i), true
			}
		}
		for _, i := range bound[:prefix(len(bound), rng)] {
			keep[i] = true
		}
	}
	lost := 0
	for i, op := range slices.Backward(d.pending) {
		if !keep[i] {
			op.undo()
			lost++
		}
	}
	return lost
}

// prefix is how many of n operations survive: none in half of all cases.
func prefix(n int, rng *rand.Rand) int {
	switch rng.IntN(4) {
	case 0:
		return n
	case 1:
		return rng.IntN(n + 1)
	default:
		return 0
	}
}

// loseBelow recounts the links below a directory, and applies the power loss to the files there.
func (d *Disk) loseBelow(dir *node, surviving map[*node]bool, rng *rand.Rand, loss *Loss) error {
	surviving[dir] = true
	var err error
	for _, name := range slices.Sorted(maps.Keys(dir.entries)) {
		n := dir.entries[name]
		n.links++
		switch {
		case surviving[n]:
		case n.isDir():
			err = errors.Join(err, d.loseBelow(n, surviving, rng, loss))
		default:
			surviving[n] = true
			if n.content == nil {
				continue
			}
			lost, failed := n.content.losePower(rng)
			err = errors.Join(err, failed)
			if lost >= 0 {
				loss.Files++
				loss.Bytes += lost
			}
		}
	}
	return err
}

// losePower discards all or part of what was not fsynced. It returns the number of written bytes that are lost, or -1 if the
// file is unchanged.
func (c *content) losePower(rng *rand.Rand) (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	lost, err := c.loseEdits(rng)
	for p, page := range c.unwritten {
		page = page[:max(0, min(pageBytes, c.size-p*pageBytes))]
		_, failed := c.backing.WriteAt(page, p*pageBytes)
		lost, err = max(lost, 0)+int64(len(page)), errors.Join(err, failed)
	}
	c.journal, c.failed, c.reserved = nil, 0, 0
	clear(c.unwritten)
	return lost, err
}

// loseEdits is losePower for the edits since the last fsync that succeeded.
func (c *content) loseEdits(rng *rand.Rand) (int64, error) {
	if len(c.journal) == 0 {
		return -1, nil
	}
	if rng.IntN(4) == 0 && !slices.ContainsFunc(c.journal, edit.shortens) {
		return c.scatter(rng)
	}
	survive := prefix(len(c.journal), rng)
	if survive == len(c.journal) {
		return -1, nil
	}
	var lost int64
	var torn edit
	for len(c.journal) > survive {
		torn = c.journal[len(c.journal)-1]
		if len(c.journal) == survive+1 && survive > 0 && torn.bytes > sectorBytes {
			surviving, err := c.tear(torn, rng)
			return lost + torn.bytes - surviving, err
		}
		lost += torn.bytes
		if err := c.undo(); err != nil {
			return lost, err
		}
	}
	return lost, nil
}

// shortens reports whether the edit is a truncation that removed data.
func (e edit) shortens() bool { return e.bytes == 0 && e.sizeBefore > e.offset }

// tear undoes the last edit, a write, from a random sector on. It returns how many of its bytes remain.
func (c *content) tear(e edit, rng *rand.Rand) (int64, error) {
	surviving := rng.Int64N(e.bytes/sectorBytes+1) * sectorBytes
	data := make([]byte, surviving)
	if _, err := c.backing.ReadAt(data, e.offset); err != nil {
		return 0, err
	}
	if err := c.undo(); err != nil {
		return 0, err
	}
	if surviving > 0 {
		if _, err := c.backing.WriteAt(data, e.offset); err != nil {
			return 0, err
		}
		c.size = max(c.size, e.offset+surviving)
	}
	return surviving, nil
}

// scatter keeps a random half of the written pages and part of the new length, because the kernel writes pages back in any
// order. Appended pages that were not written back read as zeros.
func (c *content) scatter(rng *rand.Rand) (int64, error) {
	pages, size := map[int64][]byte{}, c.size
	var written int64
	for _, e := range c.journal {
		written += e.bytes
		for p := e.offset / pageBytes; p*pageBytes < e.offset+e.bytes; p++ {
			pages[p] = nil
		}
	}
	for p := range pages {
		page := make([]byte, pageBytes)
		n, err := c.read(page, p*pageBytes)
		if err != nil {
			return 0, err
		}
		pages[p] = page[:n]
	}
	for len(c.journal) > 0 {
		if err := c.undo(); err != nil {
			return 0, err
		}
	}
	c.size += rng.Int64N(size - c.size + 1)
	err := c.backing.Truncate(c.size)
	var surviving int64
	for _, p := range slices.Sorted(maps.Keys(pages)) {
		page := pages[p][:max(0, min(int64(len(pages[p])), c.size-p*pageBytes))]
		if len(page) == 0 || rng.IntN(2) == 0 {
			continue
		}
		_, failed := c.backing.WriteAt(page, p*pageBytes)
		err = errors.Join(err, failed)
		surviving += int64(len(page))
	}
	return max(0, written-surviving), err
}
