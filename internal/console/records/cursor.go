package records

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/console/endpoint"
)

// cursorBytesMax keeps an address below the 8 KiB that proxies take. It is enough for some 700 partitions.
const cursorBytesMax = 6000

// cursor is where the next request goes on. It travels in an address, so it names only partitions
// that have moved. Its text is varints in base64:
//
//	stamp | mark | partition, offset | partition, offset | …
type cursor struct {
	// mark is the stage of a search. For pages of the newest, it is the greatest timestamp that the first page saw.
	mark    int64
	offsets map[int32]int64
}

// stamp changes when the topic is created again or gets more partitions.
func (s *source) stamp() int64 {
	return int64(crc32.ChecksumIEEE(s.topic.ID[:])) + int64(len(s.topic.Partitions))
}

func (s *source) encode(c cursor) *string {
	b := binary.AppendVarint(binary.AppendVarint(nil, s.stamp()), c.mark)
	for _, p := range slices.Sorted(maps.Keys(c.offsets)) {
		b = binary.AppendVarint(binary.AppendVarint(b, int64(p)), c.offsets[p])
	}
	return new(base64.RawURLEncoding.EncodeToString(b))
}

// cursor is that of the query. Without one, its mark is absent.
func (s *source) cursor() (cursor, error) {
	c := cursor{mark: absent, offsets: map[int32]int64{}}
	b, err := base64.RawURLEncoding.DecodeString(s.query.Get("cursor"))
	var numbers []int64
	for n, size := binary.Varint(b); size > 0; n, size = binary.Varint(b) {
		numbers, b = append(numbers, n), b[size:]
	}
	switch {
	case err != nil || len(b) > 0 || len(numbers)%2 != 0:
		return c, endpoint.Invalid("The cursor is damaged. Start again.")
	case len(s.query.Get("cursor")) > cursorBytesMax:
		return c, endpoint.Invalid("These pages have gone through too many partitions. Choose one partition, or start from a time.")
	case len(numbers) == 0:
		return c, nil
	case numbers[0] != s.stamp():
		return c, endpoint.Conflict("The topic was created again or has got more partitions. Start again.")
	}
	c.mark = numbers[1]
	for pair := range slices.Chunk(numbers[2:], 2) {
		c.offsets[int32(pair[0])] = pair[1]
	}
	return c, nil
}
