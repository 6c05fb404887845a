package wire

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Decode checks a request's body like CheckBody, and decodes it.
//
// The result does not refer to body, so body may be reused. The one exception is Produce, whose records must not be
// copied: its body may be reused once the records have been appended. Strings are copied, since group ids and topic
// names end up as map keys. Fields of type bytes, such as a member's metadata, point into a copy of the body. Callers
// must not retain unknown tags.
func Decode(key, version int16, body []byte) (kmsg.Request, error) {
	if _, err := CheckBody(key, version, body); err != nil {
		return nil, err
	}
	return DecodeChecked(key, version, body)
}

// DecodeChecked is Decode for a body that CheckBody has accepted.
func DecodeChecked(key, version int16, body []byte) (kmsg.Request, error) {
	r := kmsg.RequestForKey(key)
	r.SetVersion(version)
	if requests[key].bytes {
		body = slices.Clone(body)
	}
	if err := r.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode request (key %d, version %d): %w", key, version, err)
	}
	return r, nil
}
