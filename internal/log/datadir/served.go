package datadir

// HasServed reports whether a node has registered with these directories. Hidden files that an operator has overlooked when
// emptying them do not count.
func (d *Directories) HasServed() (bool, error) {
	if d.Data.fresh {
		return false, nil
	}
	return d.Data.HasRegistered()
}
