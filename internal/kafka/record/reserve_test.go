package record

import (
	"bytes"
	"errors"
	"testing"
)

func TestAReaderAsksBeforeItAllocates(t *testing.T) {
	const large = 3 << 20
	values := [][]byte{[]byte("small"), bytes.Repeat([]byte("0123456"), large/7), bytes.Repeat([]byte("x"), large+9), nil}
	errFull := errors.New("full")
	for codec := range Codec(codecCount) {
		builder := NewBuilder(BuildOptions{Codec: codec})
		for _, v := range values {
			builder.Append(1, nil, v)
		}
		builder.Append(1, nil, nil, make([]Header, 200_000)...)
		batch := builder.Build()
		// read returns how many records fit into so many bytes.
		read := func(bytesMax int) (n int, _ error) {
			reserved := 0
			r, err := batch.RecordsWithin(Limits{}, func(bytes int) error {
				reserved = bytes
				if bytes > bytesMax {
					return errFull
				}
				return nil
			})
			for ; err == nil; n++ {
				got, ok, err := r.Next()
				if !ok {
					return n, err
				}
				if n < len(values) && !bytes.Equal(got.Value, values[n]) || codec != CodecNone && len(got.Value) > max(reserved, windowPooledMax) {
					t.Errorf("%v: record %d has %d bytes, of which %d are reserved", codec, n, len(got.Value), reserved)
				}
			}
			return n, err
		}
		if n, err := read(64 << 20); n != len(values)+1 || err != nil {
			t.Errorf("%v: %d records, %v", codec, n, err)
		}
		if n, err := read(24 << 20); n != len(values) || !errors.Is(err, errFull) {
			t.Errorf("%v, without room for the headers: %d records, %v", codec, n, err)
		}
		if n, err := read(1 << 20); codec != CodecNone && (n > 1 || !errors.Is(err, errFull)) {
			t.Errorf("%v, without room for a value: %d records, %v", codec, n, err)
		}
	}
}
