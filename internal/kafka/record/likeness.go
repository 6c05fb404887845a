package record

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// Likeness says what two batches have in common, record by record. Either field implies the same keys.
type Likeness struct {
	// Contents says that the values and headers are the same. They survive a client that gives its retry new timestamps.
	Contents bool
	// Times says that the producer's timestamps are the same, and that the same records are tombstones. They survive a proxy that
	// encrypts each attempt anew.
	Times bool
}

// Likeness compares a producer's batch with one in a log, which may have recompressed it, given it the broker's time, or compacted it.
// Only what is left counts: the remaining records, or the digest of Emptied. Without either, nothing is alike.
func (b Batch) Likeness(stored Batch, l Limits) (Likeness, error) {
	if stored.Count() == 0 {
		return b.likenessToDigest(stored, l)
	}
	l.SkipHeaders = true
	sent, err := b.Records(l)
	if err != nil {
		return Likeness{}, err
	}
	defer sent.Close()
	like := Likeness{Contents: true, Times: true}
	same := func(x, y []byte) bool { return bytes.Equal(x, y) && (x == nil) == (y == nil) }
	err = stored.EachRecord(l, func(want Record) error {
		got, more, err := sent.Next()
		for more && got.OffsetDelta < want.OffsetDelta {
			got, more, err = sent.Next()
		}
		keys := more && same(got.Key, want.Key) && (got.Value == nil) == (want.Value == nil)
		like.Contents = like.Contents && keys && bytes.Equal(got.Value, want.Value) && bytes.Equal(got.skipped, want.skipped)
		like.Times = like.Times && keys && got.created == want.created
		return err
	})
	return like, err
}

// Emptied is WithoutRecords with a digest of the records, so that Likeness still tells their retry from other records.
// If compaction has removed some before, the digest is of the last one that was left, since it cannot say which those were.
func (b Batch) Emptied(l Limits) (Batch, error) {
	var d digest
	err := b.EachRecord(l, func(r Record) error {
		if b.Count() <= b.LastOffsetDelta() {
			d = digest{}
		}
		d = d.with(r)
		return nil
	})
	out := b.WithoutRecords()
	binary.BigEndian.PutUint64(out[posBaseTimestamp:], digestMark|uint64(d.contents>>1)<<digestBits|uint64(d.times>>1))
	out.sealCRC()
	return out, err
}

// HasDigest reports whether the batch is a result of Emptied. Kafka and earlier releases have left batches with neither records nor digest.
func (b Batch) HasDigest() bool { return b.Count() == 0 && b.BaseTimestamp()>>(2*digestBits) == 1 }

func (b Batch) likenessToDigest(stored Batch, l Limits) (like Likeness, err error) {
	if !stored.HasDigest() {
		return like, nil
	}
	want := uint64(stored.BaseTimestamp()) &^ digestMark
	try := func(d digest) {
		like.Contents = like.Contents || uint64(d.contents>>1) == want>>digestBits
		like.Times = like.Times || uint64(d.times>>1) == want&(1<<digestBits-1)
	}
	var all digest
	err = b.EachRecord(l, func(r Record) error {
		try(digest{}.with(r))
		all = all.with(r)
		return nil
	})
	try(all)
	return like, err
}

// A digest takes the place of the base timestamp, which means nothing in a batch without records. With digestMark it reads as a
// time that no record has, and that is later than all others, so whoever looks for a log's oldest timestamp passes over it.
const (
	digestBits = 31 // of each checksum
	digestMark = 1 << (2 * digestBits)
)

// digest has a checksum of records for each field of Likeness.
type digest struct{ contents, times uint32 }

// with returns the digest after one more record, which was read with SkipHeaders.
func (d digest) with(r Record) digest {
	sum := func(crc uint32, parts ...[]byte) uint32 {
		for _, p := range parts {
			crc = crc32.Update(crc, crc32.IEEETable, p)
		}
		return crc
	}
	key := appendBytes(appendVarint(nil, int64(r.OffsetDelta)), r.Key)
	if r.Value == nil {
		key = append(key, 0)
	}
	return digest{
		contents: sum(d.contents, key, appendVarint(nil, int64(len(r.Value))), r.Value, r.skipped),
		times:    sum(d.times, key, appendVarint(nil, int64(r.created))),
	}
}
