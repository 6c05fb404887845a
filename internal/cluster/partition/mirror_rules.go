package partition

import (
	"errors"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Errors of mirrored topics (ADR 36).
var (
	// ErrMirrored rejects a client's write to a topic that belongs to a mirror's source.
	ErrMirrored = errors.New("topic is read-only")
	// ErrHeld rejects a client's write while a promotion, a failover or a reversal of the topic is in progress.
	ErrHeld = errors.New("topic is read-only for the moment")
	// ErrWrongPhase rejects a mirror's operation that is not allowed in the topic's phase, as this node knows it.
	ErrWrongPhase = errors.New("topic is in another phase of mirroring")
	// ErrUnsafeTruncation means that truncating a log to an offset would not restore the state that the log had there.
	ErrUnsafeTruncation = errors.New("log cannot be truncated safely")
)

// CheckWritable returns nil if clients may write to a topic with the mirror state m, which is nil for an ordinary
// topic. Otherwise it returns ErrMirrored or ErrHeld, wrapped with advice for the operator.
func CheckWritable(image *meta.Image, topic string, id model.TopicID, m *meta.TopicMirror) error {
	switch {
	case m == nil || m.Phase == model.MirrorPromoted:
		return nil
	case m.Phase == model.MirrorClosed && image.StateOf(image.Topics.ByID(id)) == meta.StateReturned:
		return fmt.Errorf("%w: %s has gone back to the cluster at %s; write there, or see %s",
			ErrMirrored, topic, strings.Join(image.Mirrors.ByName(m.Name).Spec.Source, ","), printable.Command("chronik mirror status %s", m.Name))
	case m.Phase == model.MirrorHeld || m.Phase == model.MirrorClosed:
		return fmt.Errorf("%w: the mirror %s is handing %s over; if that lasts, see %s",
			ErrHeld, m.Name, topic, printable.Command("chronik mirror status %s", m.Name))
	}
	return fmt.Errorf("%w: the mirror %s copies %s from another cluster; write there, or run %s",
		ErrMirrored, m.Name, topic, printable.Command("chronik mirror promote %s --topics %s", m.Name, topic))
}

// ReadOnly reports whether only a mirror may write to the partition.
func (s *State) ReadOnly() bool { return s.Mirror != nil && s.Mirror.Phase != model.MirrorPromoted }

// mirrored has the rules of a topic that is or was mirrored. It is an immutable value that knows nothing of the Partition.
type mirrored struct {
	rules // those that the topic would have without the mirror

	name      model.TopicPartition
	topic     model.TopicID
	copyIndex uint64
	state     *meta.TopicMirror
	// end is where the source's records end in a promoted log.
	end model.Offset
}

// admit leaves writing to the mirror until the topic is promoted. A topic that was closed for a handover still takes markers,
// since its open transactions have to end. In a log that follows a source, a coordinator's marker is late: the transaction is the
// source's to end.
//
// In a promoted log a producer id may stand for two producers: one of the source, and one that got the same id from this cluster
// before its first mirror.
func (m mirrored) admit(image *meta.Image, w write) (producerIDs, error) {
	switch err := CheckWritable(image, m.name.Topic, m.topic, m.state); {
	case err == nil, w != writeRecords && m.state.Phase == model.MirrorClosed:
	case w == writeCoordinatorsMarker && errors.Is(err, ErrMirrored):
		return producerIDs{}, errLateMarker
	default:
		return producerIDs{}, err
	}
	ids, err := m.rules.admit(image, w)
	ids.shared = producers.SharedIDs{Below: image.Mirrors.Producers().Earlier, End: m.end}
	return ids, err
}

// limits keeps the records from the partition's end in the mirror's checkpoint on, since a failover would truncate the log to there.
// In a drill it keeps all: the drill's records would otherwise replace real ones, or push them out by size.
//
// Unless the mirror has its own retention, only the source's log start deletes records. The copied retention must not: it may be
// outdated, and while the partition is halted or the source is gone, this may be the last copy.
func (m mirrored) limits(image *meta.Image, start model.Offset) limits {
	mirror, readOnly := image.Mirrors.ByName(m.state.Name), m.state.Phase != model.MirrorPromoted
	l := m.rules.limits(image, start)
	l.noRetention = readOnly && m.state.Phase != model.MirrorClosed && (mirror == nil || !mirror.OwnRetention(m.name.Topic))
	if mirror.StateOf(image.Topics.ByID(m.topic)).InDrill() {
		l.keptFrom = start
	} else if mirror != nil && readOnly {
		if _, end, ok := mirror.Checkpoint.Bounds(m.topic, m.name.Partition); ok {
			l.keptFrom = end
		}
	}
	return l
}
