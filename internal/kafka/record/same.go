package record

import "bytes"

// SameAs reports whether two batches have the same offsets and bytes, whatever their leader epochs are.
func (b Batch) SameAs(other Batch) bool {
	return b.BaseOffset() == other.BaseOffset() && bytes.Equal(b[posMagic:], other[posMagic:])
}
