package wire

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Tagged returns one of chronik's own tagged fields, which kmsg does not know. Its value may be empty.
func Tagged(tags *kmsg.Tags, wanted uint32) (value []byte, found bool) {
	tags.Each(func(tag uint32, v []byte) {
		if tag == wanted {
			value, found = v, true
		}
	})
	return value, found
}

// PutJSON sets a tagged field to a value's JSON.
func PutJSON(tags *kmsg.Tags, tag uint32, value any) {
	if text, err := json.Marshal(value); err == nil {
		tags.Set(tag, text)
	}
}

// TaggedJSON decodes a tagged field. If the field is malformed or longer than bytesMax, the value is zero and not valid.
func TaggedJSON[T any](tags *kmsg.Tags, tag uint32, bytesMax int) (value T, found, valid bool) {
	text, found := Tagged(tags, tag)
	if !found || len(text) > bytesMax || json.Unmarshal(text, &value) != nil {
		return *new(T), found, false
	}
	return value, true, true
}
