package partition

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// A consumer that moves here from a mirror's source asks where the source's epoch of its last record ends (KIP-320). Our own
// history would put that at the log's start, and the consumer would read everything again.

// An epoch that the source may still extend has openEnd as its end. No consumer is beyond that, so none goes back.

// ConsumerEpochEnd is EpochEnd for consumers, who may name an epoch of the topic's source.
func (k Lookup) ConsumerEpochEnd(known, asked model.LeaderEpoch) (storage.EpochEnd, error) {
	if err := k.p.check(known); err != nil {
		return storage.EpochEnd{}, err
	}
	return k.consumerEpochEnd(asked)
}

func (k Lookup) consumerEpochEnd(asked model.LeaderEpoch) (storage.EpochEnd, error) {
	state, own := k.p.State(), k.epochEnd(asked)
	if state.Mirror == nil {
		return own, nil
	}
	kept, _ := k.p.log().EndOf(asked)
	remote := state.Remote.Epochs
	beforeOurs := kept == model.NoLeaderEpoch && (len(remote) == 0 || asked < remote[0].Epoch)
	// A log that was the source itself before a reversal has older epochs of its own, and a gap where the other side's are.
	betweenOurs := own.Epoch != model.NoLeaderEpoch && asked-controller.EpochLead >= own.Epoch && asked < state.Mirrored.Floor
	theirs, ok := sourceEpochEnd(state.Mirrored, asked, beforeOurs || betweenOurs)
	if theirs.EndOffset == openEnd {
		switch state.Mirror.Phase {
		case model.MirrorHeld: // the end is about to be decided
			return storage.EpochEnd{}, ErrOffsetNotAvailable
		case model.MirrorPromoted, model.MirrorClosed:
			theirs.EndOffset = state.Mirrored.End
		case model.MirrorFollowing:
		}
	}
	if ok && theirs.EndOffset >= own.EndOffset {
		return theirs, nil
	}
	return own, nil
}

// sourceEpochEnd returns where an epoch ends in the source's history; false if the epoch cannot be the source's. notOurs
// says that it is outside our own history.
//
// Our epochs stay controller.EpochLead above the source's. So one that far above all copied ones is taken for ours.
func sourceEpochEnd(log *model.MirroredLog, asked model.LeaderEpoch, notOurs bool) (storage.EpochEnd, bool) {
	epochs := log.Epochs
	near := len(epochs) > 0 && asked-controller.EpochLead < epochs[len(epochs)-1].Epoch
	if asked < 0 || !near && (!notOurs || asked >= log.Floor) {
		return storage.EpochEnd{}, false
	}
	switch next := slices.IndexFunc(epochs, func(e model.EpochStart) bool { return e.Epoch > asked }); {
	case next < 0:
		return storage.EpochEnd{Epoch: asked, EndOffset: openEnd}, true
	case next == 0:
		return storage.EpochEnd{Epoch: asked, EndOffset: epochs[0].Start}, notOurs
	default:
		return storage.EpochEnd{Epoch: epochs[next-1].Epoch, EndOffset: epochs[next].Start}, true
	}
}
