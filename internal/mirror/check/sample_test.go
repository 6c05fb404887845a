package check

import (
	"encoding/binary"
	"testing"
)

func TestSamplesOfOldFormats(t *testing.T) {
	var messages []byte
	for _, offset := range []uint64{10, 14, 15} {
		messages = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(messages, offset), 22)
		messages = append(append(messages, 0, 0, 0, 0, 1), make([]byte, 17)...) // the CRC, the format, and the rest
	}
	for cut := range messages { // a Fetch may end anywhere
		p := partition{start: 10}
		p.addToSample(messages[:cut])
		if want := []int64{0, 1, 5}[cut/34]; p.offsets != want || p.legacyFormat != (want > 0) || p.size != int64(cut/34*34) {
			t.Errorf("%d bytes: %+v", cut, p.sample)
		}
	}
}
