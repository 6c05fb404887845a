package drill

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Warnings reports a running drill, for the mirror's status.
func Warnings(image *meta.Image, mirror *meta.Mirror) []mirrorjob.Condition {
	topics := Topics(image, mirror)
	if len(topics) == 0 {
		return nil
	}
	return []mirrorjob.Condition{{Kind: "drill", Text: fmt.Sprintf(
		"%d topics such as %s are in a drill: they are not copied, and what is written to them here will be discarded; "+
			"end it with chronik mirror drill end %s", len(topics), topics[0].Name, mirror.Name)}}
}

// CheckNone fails if a mirror is in a drill. No topic may change its owner then, or the drill's records could become real.
func CheckNone(image *meta.Image, mirror *meta.Mirror) error {
	if len(Topics(image, mirror)) == 0 {
		return nil
	}
	return wire.Errorf(kerr.PolicyViolation, "mirror %q is in a drill: end it first with chronik mirror drill end %s, "+
		"which discards the drill's records, and does not need the source", mirror.Name, mirror.Name)
}
