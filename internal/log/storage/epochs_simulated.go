package storage

import "slices"

import "github.com/chronik/chronik/internal/kafka/model"

// Epochs is a Log's leader epoch cache for logs that are stored in another way: the simulator's and the explorer's. A
// copy does not see later changes of the original.
type Epochs struct{ cache epochCache }

// Last returns the newest epoch, or NoLeaderEpoch.
func (e *Epochs) Last() model.LeaderEpoch {
	if last, ok := e.cache.latest(); ok {
		return last.epoch
	}
	return model.NoLeaderEpoch
}

// EndOf returns the greatest epoch that is not greater than asked, and where it ends in a log of
// [start, end). It returns NoLeaderEpoch and start if there is none.
func (e *Epochs) EndOf(asked model.LeaderEpoch, start, end model.Offset) (model.LeaderEpoch, model.Offset) {
	for _, v := range slices.Backward(e.cache) {
		if v.epoch <= asked {
			return v.epoch, end
		}
		end = v.start
	}
	return model.NoLeaderEpoch, start
}

// Begin records the start of an epoch. An epoch without records is removed when another starts at
// the same offset.
func (e *Epochs) Begin(epoch model.LeaderEpoch, start model.Offset) {
	e.cache, _ = e.cache.assign(epoch, start)
}

// TruncateEnd removes epochs that start at or after end.
func (e *Epochs) TruncateEnd(end model.Offset) { e.cache, _ = e.cache.truncateEnd(end) }

// TruncateStart removes epochs that ended before start.
func (e *Epochs) TruncateStart(start model.Offset) { e.cache, _ = e.cache.truncateStart(start) }

// All yields the epochs with their starts, oldest first.
func (e *Epochs) All() func(yield func(model.LeaderEpoch, model.Offset) bool) {
	return func(yield func(model.LeaderEpoch, model.Offset) bool) {
		for _, entry := range e.cache {
			if !yield(entry.epoch, entry.start) {
				return
			}
		}
	}
}

// EndOf is Epochs.EndOf for the log itself.
func (l *Log) EndOf(asked model.LeaderEpoch) (model.LeaderEpoch, model.Offset) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	e := Epochs{l.epochs}
	return e.EndOf(asked, l.start, l.end)
}
