package storage

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// stableAtCache is the producer state that the last call of StableAt has computed. Callers mostly ask for rising
// offsets, so the next call can continue from here and need not go back to a snapshot. Log.maintenance guards it.
//
// Invariant: table has exactly the producers whose transaction was open at end, provided that the log has not been
// truncated since.
type stableAtCache struct {
	table       *producers.Table // nil if nothing is cached
	end         model.Offset     // the batches below this offset have been replayed into table
	truncations uint64           // Log.truncations at that time
}

// StableAt returns the last stable offset that the log would have after a truncation to end: the first offset of the
// oldest transaction that is open at end, or end itself if there is none. An end beyond the log counts as the log end
// offset, and an end below the log start offset is returned unchanged.
//
// For example, a transaction has records at offsets 10 and 11, and its commit marker at 14:
//
//	StableAt(10) = 10   the transaction has not begun
//	StableAt(13) = 10   the marker would be removed, so the transaction would be open again
//	StableAt(15) = 15   the marker stays
//
// Mirrors need this, because a failover truncates their logs and may then abort the reopened transactions. The outcome
// of a transaction is therefore final only below the returned offset.
//
// StableAt reads the log from the previous call's end, or else from the newest producer snapshot at or below end.
func (l *Log) StableAt(end model.Offset) (model.Offset, error) {
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	err := l.checkUsable()
	s := l.listSegments()
	truncations := l.truncations
	l.write.Unlock()
	if err != nil || end < s.start {
		return end, err
	}
	end = min(end, s.end)
	firstOffset := s.segments[0].base
	cache := l.stableCache
	l.stableCache = stableAtCache{} // a failed replay leaves the table half updated
	cacheValid := cache.table != nil && cache.truncations == truncations
	// A replay only goes forward, and needs batches that neither retention nor compaction has touched.
	canReplay := cache.end <= end && cache.end >= max(firstOffset, s.cleanedTo)
	if !cacheValid || !canReplay {
		cache.table, cache.end, err = l.readSnapshot(firstOffset, end)
	}
	if err == nil {
		err = l.replayRange(cache.table, cache.end, end)
	}
	if err != nil {
		return 0, fmt.Errorf("read the transactions of %s at %d: %w", l.tp, end, err)
	}
	cache.table.KeepOnlyOpen(end)
	l.stableCache = stableAtCache{table: cache.table, end: end, truncations: truncations}
	if open, ok := cache.table.FirstUnstable(); ok {
		return open, nil
	}
	return end, nil
}
