package codec

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestValueIsReadWholeOrRefused(t *testing.T) {
	value := AppendArray(Value().Int32(7), []string{"a", ""}, Writer.TextOrNull).End(Tag{1, Writer{}.Int16(9)}, Tag{200, Writer{5}})
	if want := []byte{0, 0, 0, 0, 0, 7, 3, 2, 'a', 0, 2, 1, 2, 0, 9, 200, 1, 1, 5}; !bytes.Equal(value, want) {
		t.Fatalf("written is %v, want %v", value, want)
	}
	read := func(b []byte) (string, error) {
		r := ReadValue(b)
		got := fmt.Sprintf("%d %q", r.Int32(), ReadArray(r, (*Reader).Text))
		r.End(func(tag uint32, field *Reader) {
			if tag == 1 {
				got += fmt.Sprint(" ", field.Int16())
			}
		})
		return got, r.Err()
	}
	if got, err := read(value); got != `7 ["a" ""] 9` || err != nil {
		t.Errorf("read is %s, %v", got, err)
	}
	wrong := [][]byte{append([]byte{0, 1}, value[2:]...), Value().Int32(7).Count(1 << 30), Value().Int32(7).Count(0).End(Tag{1, Writer{0}})}
	for n := range value {
		wrong = append(wrong, value[:n])
	}
	for _, b := range wrong {
		if got, err := read(b); err == nil {
			t.Errorf("%v is read as %s", b, got)
		}
	}
}

func TestTextLongerThanKafkasStringsIsReadBack(t *testing.T) {
	long := strings.Repeat("x", 1<<15)
	r := NewReader(Writer{}.Text(long).Int8(7))
	if text, next := r.Text(), r.Int8(); text != long || next != 7 || r.Err() != nil {
		t.Errorf("read are %d bytes and %d, %v", len(text), next, r.Err())
	}
}
