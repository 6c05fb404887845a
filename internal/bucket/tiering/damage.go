package tiering

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
)

// damageLoggedMax limits the messages about one check of a partition.
const damageLoggedMax = 20

// Damage is a part of a remote log that cannot be read.
type Damage struct {
	Partition model.TopicPartition
	tier.Damage
	// Lost is set if no disk has the records. Otherwise a repair is under way.
	Lost bool
}

// Classify divides a remote log's damage at the local start into what is lost and what can be repaired. It leaves out the
// offsets below the log start.
func Classify(name model.TopicPartition, found []tier.Damage, start, localStart model.Offset) (all []Damage) {
	for _, d := range found {
		d.Start = max(d.Start, start)
		if lost := d; !d.Manifest && d.Start < min(d.End, localStart) {
			lost.End = min(d.End, localStart)
			all = append(all, Damage{Partition: name, Damage: lost, Lost: true})
			d.Start = lost.End
		}
		if d.Start < d.End {
			all = append(all, Damage{Partition: name, Damage: d})
		}
	}
	return all
}

func classify(p *partition.Partition, found []tier.Damage) []Damage {
	state := p.State()
	if len(found) == 0 || !state.Remote.Exists() {
		return nil
	}
	return Classify(p.Name(), found, state.Start, state.Remote.LocalStart)
}

// Damage returns the known damage of the partitions that this node leads, by partition and offset. It does not contact
// the store.
func (c *Copier) Damage() (all []Damage) {
	for _, l := range c.leaderships() {
		if state := l.partition.State(); state.Leading && state.LeaderEpoch == l.epoch && c.isOpen(l.partition) {
			all = append(all, classify(l.partition, l.knownDamage())...)
		}
	}
	slices.SortStableFunc(all, func(a, b Damage) int {
		return cmp.Or(cmp.Compare(a.Partition.Topic, b.Partition.Topic), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
	})
	return all
}

func (l *leadership) knownDamage() []tier.Damage {
	if known := l.damage.Load(); known != nil {
		return *known
	}
	return nil
}

// noteDamage replaces a partition's known damage, and logs what is new.
func (c *Copier) noteDamage(l *leadership, found []tier.Damage) {
	name, logger := l.partition.Name(), c.options.Logger
	known := map[Damage]bool{}
	for _, d := range classify(l.partition, l.knownDamage()) {
		known[d] = true
	}
	if before := l.damage.Swap(&found); len(found) > 0 && (before == nil || !slices.Equal(*before, found)) {
		signal(c.notesDue)
	}
	if len(found) == 0 && len(known) > 0 {
		logger.Info("The copy in the object store can be read again", "partition", name)
	}
	fresh := slices.DeleteFunc(classify(l.partition, found), func(d Damage) bool { return known[d] })
	for _, d := range fresh[:min(len(fresh), damageLoggedMax)] {
		if d.Lost {
			logger.Error("Records are lost: neither the object store nor a disk has them", "partition", name, "first_offset", d.Start,
				"last_offset", d.End-1, "error", d.String(), "advice", "`chronik cluster verify` lists all lost offsets, and the remedies")
		} else {
			logger.Warn("The copy in the object store is damaged, and is being repaired", "partition", name, "error", d.String())
		}
	}
}

// Range is the offsets [From, End).
type Range struct {
	From model.Offset `json:"from"`
	End  model.Offset `json:"end"`
}

// RangesOf returns the offsets to read in order to find damage again. One offset is enough for a manifest.
func RangesOf(found ...tier.Damage) (ranges []Range) {
	for _, d := range found {
		if d.Manifest {
			d.Start = d.End - 1
		}
		ranges = append(ranges, Range{d.Start, d.End})
	}
	return ranges
}

// union returns the offsets of all ranges, ascending and with gaps between them.
func union(ranges ...[]Range) (merged []Range) {
	all := slices.Concat(ranges...)
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.From, b.From) })
	for _, r := range all {
		if last := len(merged) - 1; last >= 0 && r.From <= merged[last].End {
			merged[last].End = max(merged[last].End, r.End)
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}
