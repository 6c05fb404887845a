package vfs

import "unsafe"

// BlockBytes is the unit in which a file is read and written after File.Uncached.
const BlockBytes = 4 << 10

// AlignedBuffer returns an empty slice with room for n bytes, at an address that is a multiple of BlockBytes.
func AlignedBuffer(n int) []byte {
	b := make([]byte, n+BlockBytes)
	skip := int(-uintptr(unsafe.Pointer(&b[0])) % BlockBytes)
	return b[skip : skip : skip+n]
}

// AlignedBlocks returns the whole blocks at the beginning of b if its memory is aligned, as that of large buffers is. They
// need no copy.
func AlignedBlocks(b []byte) []byte {
	if uintptr(unsafe.Pointer(unsafe.SliceData(b)))%BlockBytes != 0 {
		return nil
	}
	return b[:len(b)/BlockBytes*BlockBytes]
}
