package tier

import (
	"encoding/binary"
	"hash/crc32"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// scanObject describes a data object without its manifest. It returns a borrowed entry for each run of blocks whose
// batches are intact and accepted by belongs. An entry starts at its first batch, since an object does not say whether
// unused offsets precede it.
//
// The scan ends at a damaged length field. Searching for the next block could take a record's value for one.
func scanObject(key string, data []byte, belongs func(record.Batch) bool) (runs []entry) {
	continues := false
	for position := 0; position < len(data); {
		info, bytes, intact := scanBlock(data[position:], belongs)
		if info.size == 0 {
			break
		}
		intact = intact && (len(runs) == 0 || info.start >= runs[len(runs)-1].end)
		if intact {
			if !continues {
				runs = append(runs, entry{
					span: span{info.start, info.start, model.NoTimestamp}, key: key, objects: 1, borrowed: true, position: int64(position),
				})
			}
			run := &runs[len(runs)-1]
			info.start, run.end = run.end, info.end
			run.maxTimestamp = max(run.maxTimestamp, info.maxTimestamp)
			run.bytes += int64(bytes)
			run.blocks = append(run.blocks, info)
		}
		continues = intact
		position += int(info.size)
	}
	return runs
}

// scanBlock describes the block at the start of data, and returns the size of its batches. info.size is 0 if the block's
// end cannot be found.
func scanBlock(data []byte, belongs func(record.Batch) bool) (info blockInfo, bytes int, intact bool) {
	info.maxTimestamp = math.MinInt64
	for intact = true; ; {
		b, _, err := record.Split(data[bytes:])
		valid := err == nil && b.CheckCRC() == nil
		if !valid && bytes > 0 {
			if n := trailerSize(data[bytes:]); n > 0 {
				info.size = uint32(bytes + n)
				info.crc = crc32.Checksum(data[:info.size], castagnoli)
				return info, bytes, intact
			}
		}
		if err != nil {
			return blockInfo{}, 0, false
		}
		if bytes == 0 {
			info.start = b.BaseOffset()
		}
		intact = intact && valid && b.BaseOffset() >= info.end && b.NextOffset() > b.BaseOffset() && belongs(b)
		info.end = b.NextOffset()
		info.maxTimestamp = max(info.maxTimestamp, b.MaxTimestamp())
		bytes += len(b)
	}
}

// trailerSize returns the size of the aborted transactions and the trailer with which data begins, or 0.
func trailerSize(data []byte) int {
	for at := 0; at+blockTrailerSize <= len(data); at += abortedSize {
		if string(data[at+4:at+blockTrailerSize]) == blockMagic && int(binary.BigEndian.Uint32(data[at:])) == at/abortedSize {
			return at + blockTrailerSize
		}
	}
	return 0
}

// epochAt returns the leader epoch of an offset, and the offset at which that epoch ends.
func epochAt(epochs []model.EpochStart, offset model.Offset) (model.LeaderEpoch, model.Offset) {
	epoch := model.NoLeaderEpoch
	for _, e := range epochs {
		if e.Start > offset {
			return epoch, e.Start
		}
		epoch = e.Epoch
	}
	return epoch, math.MaxInt64
}
