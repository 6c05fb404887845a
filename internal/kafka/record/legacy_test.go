package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// oldMessage has the key "k", and in format 1 the timestamp 100 + offset.
func oldMessage(magic, attributes int8, offset int64, value []byte) []byte {
	b := (&kmsg.MessageV0{Offset: offset, Attributes: attributes, Key: []byte("k"), Value: value}).AppendTo(nil)
	if magic == 1 {
		b = (&kmsg.MessageV1{Offset: offset, Magic: 1, Attributes: attributes, Timestamp: 100 + offset, Key: []byte("k"), Value: value}).
			AppendTo(nil)
	}
	binary.BigEndian.PutUint32(b[posLength:], uint32(len(b)-LengthPrefix))
	binary.BigEndian.PutUint32(b[LengthPrefix:], crc32.ChecksumIEEE(b[posMagic:]))
	return b
}

// oldSet compresses messages at the offsets, as Java's producer does.
func oldSet(magic int8, codec Codec, offsets ...int64) []byte {
	var plain []byte
	for _, offset := range offsets {
		plain = append(plain, oldMessage(magic, 0, offset, []byte("v"))...)
	}
	var out bytes.Buffer
	switch codec {
	case CodecGzip:
		w := gzip.NewWriter(&out)
		w.Write(plain)
		w.Close()
	case CodecLZ4:
		w := lz4.NewWriter(&out)
		w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false))
		w.Write(plain)
		w.Close()
		if magic == 0 {
			out.Bytes()[len(lz4Header)] = 0x1a
		}
	default:
		return xerial.Encode(nil, plain)
	}
	return out.Bytes()
}

func TestOldMessagesBecomeBatches(t *testing.T) {
	f := func(rest []byte, want string, failure error) {
		t.Helper()
		var got string
		var err error
		for err == nil && len(rest) > 0 {
			var b Batch
			if b, rest, err = SplitUpgrading(rest, Limits{DecompressedBytesMax: 150}); err != nil {
				break
			}
			records, _ := b.Records(Limits{})
			for r, ok, _ := records.Next(); ok; r, ok, _ = records.Next() {
				got += fmt.Sprintf("%d@%d:%s=%s ", r.Offset, r.Timestamp, r.Key, r.Value)
			}
		}
		if got != want || !errors.Is(err, failure) {
			t.Errorf("%q, %v; want %q, %v", got, err, want, failure)
		}
	}
	current := NewBuilder(BuildOptions{BaseOffset: 9})
	current.Append(5, nil, nil)
	mixed := slices.Concat(oldMessage(0, 0, 7, []byte("a")), oldMessage(1, 0, 8, nil), current.Build())
	f(mixed, "7@-1:k=a 8@108:k= 9@5:= ", nil)
	f(mixed[:50], "7@-1:k=a ", ErrTruncated)
	mixed[27]++
	f(mixed, "", ErrCorrupt)
	for _, codec := range []Codec{CodecGzip, CodecSnappy, CodecLZ4} {
		a := int8(codec)
		f(oldMessage(0, a, 12, oldSet(0, codec, 10, 12)), "10@-1:k=v 12@-1:k=v ", nil)
		f(oldMessage(1, a, 12, oldSet(1, codec, 0, 2)), "10@100:k=v 12@102:k=v ", nil)
		f(oldMessage(1, a|legacyLogAppendTime, 12, oldSet(1, codec, 0, 2)), "10@112:k=v 12@112:k=v ", nil)
		f(oldMessage(1, a, 12, oldSet(1, codec, 2, 2)), "", ErrCorrupt)
		f(oldMessage(1, a, 12, oldSet(1, codec)), "", ErrCorrupt)
		f(oldMessage(1, a, 12, oldSet(1, codec, 0, 1, 2, 3, 4)), "", ErrTooLarge)
	}
}

func TestUpgradingAFetchDoesNotDependOnWhereItEnds(t *testing.T) {
	newer := NewBuilder(BuildOptions{BaseOffset: 20})
	newer.Append(1, nil, []byte("v"))
	last := newer.Build()
	log := slices.Concat(oldMessage(0, 0, 3, []byte("v")), oldMessage(1, int8(CodecGzip), 12, oldSet(1, CodecGzip, 0, 2, 5)), last)
	whole, err := UpgradeFetched(log, Limits{})
	if err != nil || !bytes.HasSuffix(whole, last) {
		t.Fatal(err)
	}
	ends := map[int]bool{}
	for n := range log {
		part, err := UpgradeFetched(log[:n], Limits{})
		ends[len(part)] = true
		if err != nil || !bytes.HasPrefix(whole, part) {
			t.Fatalf("%d bytes: %v", n, err)
		}
	}
	if len(ends) != 3 {
		t.Errorf("the results end at %v", ends)
	}
	if same, err := UpgradeFetched(whole, Limits{}); err != nil || &same[0] != &whole[0] || len(same) != len(whole) {
		t.Errorf("batches of format 2 are copied: %v", err)
	}
	log[25]++
	if _, err := UpgradeFetched(log, Limits{}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a damaged message: %v", err)
	}
}
