package api

import "github.com/twmb/franz-go/pkg/kmsg"

// hasTag reports whether a request has one of chronik's own tagged fields.
func hasTag(tags *kmsg.Tags, wanted uint32) (found bool) {
	tags.Each(func(tag uint32, _ []byte) { found = found || tag == wanted })
	return found
}
