package kraft

import (
	"bytes"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/chronik/chronik/internal/kafka/model"
)

// decoder reads a record in Kafka's flexible encoding (KIP-482). After an error it returns zero values. Nothing that it
// returns shares memory with the record.
type decoder struct {
	kbin.Reader
	version uint32
}

// fail puts the decoder into its error state, in which Ok returns false.
func (d *decoder) fail() { d.Span(-1) }

// length reads the length of a compact string or array; null is -1. A length beyond the remaining bytes is an error.
func (d *decoder) length() int {
	n := int64(d.Uvarint()) - 1
	if n > int64(len(d.Src)) {
		d.fail()
		return -1
	}
	return int(n)
}

func (d *decoder) bytes() []byte { return bytes.Clone(d.Span(d.length())) }

func (d *decoder) text() string { return string(d.Span(d.length())) }

func (d *decoder) nullableText() *string {
	n := d.length()
	if n < 0 {
		return nil
	}
	return new(string(d.Span(n)))
}

func (d *decoder) node() model.NodeID { return model.NodeID(d.Int32()) }

// principal reads TYPE:NAME.
func (d *decoder) principal() model.Principal {
	kind, name, ok := strings.Cut(d.text(), ":")
	if !ok {
		d.fail()
	}
	return model.Principal{Type: kind, Name: name}
}

// array calls read for each element of an array. It returns false if the array is null.
func (d *decoder) array(read func()) bool {
	n := d.length()
	for i := 0; i < n && d.Ok(); i++ {
		read()
	}
	return n >= 0
}

// structArray calls read for each element of an array of structures, and skips each element's tagged fields.
func (d *decoder) structArray(read func()) {
	d.array(func() {
		read()
		d.tags(nil)
	})
}

// nodes reads an array of node ids into list. A null array leaves list unchanged.
func (d *decoder) nodes(list *[]model.NodeID) {
	var read []model.NodeID
	if d.array(func() { read = append(read, d.node()) }) {
		*list = read
	}
}

// tags reads the tagged fields at the end of a structure, and calls read, unless it is nil, for each. As in Kafka,
// unknown tags are no error.
func (d *decoder) tags(read func(tag uint32, field *decoder)) {
	for n := d.Uvarint(); n > 0 && d.Ok(); n-- {
		tag := d.Uvarint()
		content := d.Span(int(d.Uvarint()))
		if read == nil {
			continue
		}
		field := decoder{Src: content}
		read(tag, &field)
		if !field.Ok() {
			d.fail()
		}
	}
}
