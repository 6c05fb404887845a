package vfs

import "bytes"

// LostBytesMin is how many zeros at the end of a sector show that it was not written completely. Headers have fewer in a row.
const LostBytesMin = 16

// LacksSector reports whether a crash may have torn data, which was written over zeros at a position of its file: its part in some
// sector ends in zeros. If not, it was written whole, and a wrong checksum is damage.
func LacksSector(data []byte, position int64) bool {
	var zeros [LostBytesMin]byte
	for len(data) > 0 {
		n := min(len(data), int(sectorBytes-position%sectorBytes))
		if bytes.HasSuffix(data[:n], zeros[:min(n, LostBytesMin)]) {
			return true
		}
		data, position = data[n:], position+int64(n)
	}
	return false
}
