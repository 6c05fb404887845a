package point

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// Every object of this package has the same envelope:
//
//	┌──────────┬────────────┬──────┬─────────────────────────┐
//	│ magic, 4 │ format, u8 │ body │ CRC-32C, u32 big-endian │
//	└──────────┴────────────┴──────┴─────────────────────────┘
//
// The checksum covers the object's key, the header and the body, so an object fails the check under any other key.
const (
	pointMagic  = "CKRP"
	tailMagic   = "CKRT"
	newestMagic = "CKRN"

	format        = 1
	headerBytes   = len(pointMagic) + 1
	checksumBytes = 4
)

// ErrCorrupt reports that an object's content differs from what was written under its key.
var ErrCorrupt = errors.New("the object is damaged")

func header(magic string) []byte { return append([]byte(magic), format) }

func checksum(key string, data []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum([]byte(key), table), table, data)
}

// seal appends the checksum to a header and a body.
func seal(key string, data []byte) []byte {
	return binary.BigEndian.AppendUint32(data, checksum(key, data))
}

// unseal verifies an object's envelope, and returns the body.
func unseal(key, magic string, data []byte) ([]byte, error) {
	end := len(data) - checksumBytes
	switch {
	case end < headerBytes || string(data[:len(magic)]) != magic || checksum(key, data[:end]) != binary.BigEndian.Uint32(data[end:]):
		return nil, fmt.Errorf("%w: its checksum is wrong", ErrCorrupt)
	case data[len(magic)] != format:
		return nil, fmt.Errorf("it has format %d, which this release does not know: use the release that wrote it",
			data[len(magic)])
	}
	return data[headerBytes:end], nil
}
