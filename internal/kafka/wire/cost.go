package wire

// What decoding costs, in bytes of Go's heap. Each function returns an upper bound for one
// allocation of kmsg's. Tests compare it with what the runtime counts.

const (
	// costAllowance is what decoding any request may cost, however short it is. Real requests
	// with short names need more than four times their size: Fetch v4 4.5 times (72 bytes for
	// 16), DescribeConfigs v4 with 11-letter topics 4.8 times, CreatePartitions with one replica
	// for each partition 8 times (measured). The allowance suffices for 130,000, 87,000 and
	// 43,000 of those in one request. The server limits the cost of all requests together.
	costAllowance = 1 << 20

	// costPerByte is what decoding may cost for each byte received, beyond the allowance. Most
	// requests need 1 to 4; kmsg alone allows over 50.
	costPerByte = 4

	// unknownTagsMax limits the unknown tagged fields of a request. Kafka 4.4 also accepts
	// 10,000; requests of today's clients have none.
	unknownTagsMax = 10_000

	stringHeaderSize = 16 // on 64 bits; a pointed-to string's own allocation

	// tagMapSize and tagEntrySize bound kmsg's map of unknown tags: its
	// header and first group of eight slots (336 measured), then what an entry
	// takes when the map has just doubled, with the halves it has outgrown
	// (179 measured, and tables may split unevenly).
	tagMapSize   = 352
	tagEntrySize = 256
)

// costLimit returns the most that decoding a body of size bytes may cost.
func costLimit(size int) int { return costAllowance + costPerByte*size }

// allocated returns the most that the allocator takes for an object of size bytes, with its
// header and rounded up to a size class.
func allocated(size int) int {
	const (
		step     = 16 // between the small size classes
		page     = 8 << 10
		largeMin = 32<<10 - 8 // from here on an object is whole pages
	)
	switch {
	case size <= 256:
		return (size + step - 1) / step * step
	case size < 1<<10:
		return size + size/8 + 24
	case size < largeMin:
		return size + size/5 + 16
	default:
		return (size + page - 1) / page * page
	}
}

// tagsCost returns the size of kmsg's map of n unknown tags.
func tagsCost(n int) int {
	if n == 0 {
		return 0
	}
	return tagMapSize + n*tagEntrySize
}
