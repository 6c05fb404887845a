package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// CheckNoDrill returns an error if a topic is in a drill. The end of a drill undoes writes and commits, and nothing else,
// so the topic must keep its records, settings and partitions.
func CheckNoDrill(image *meta.Image, t *meta.Topic) *wire.Error {
	if !image.InDrill(t) {
		return nil
	}
	return wire.Errorf(kerr.PolicyViolation, "%s is in a drill of mirror %s, and only takes writes; chronik mirror drill end %[2]s ends it",
		t.Name, t.Mirror.Name)
}
