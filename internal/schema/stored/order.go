package stored

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/schema/rest"
)

// Sort puts entries into the order of an export.
func Sort(entries []Entry) {
	references := make(map[Key][]rest.Reference)
	for _, e := range entries {
		if e.Schema != nil && len(e.Schema.References) > 0 {
			references[e.Key] = e.Schema.References
		}
	}
	order := NewOrder(func(k Key) []rest.Reference { return references[k] })
	slices.SortFunc(entries, func(a, b Entry) int { return order.Of(a.Key).Compare(order.Of(b.Key)) })
}

// Position is the place of an entry in an export. It does not change while the entry and its references exist.
type Position struct {
	Rank    int
	Subject string
	Version int32
}

// Compare orders positions.
func (p Position) Compare(other Position) int {
	if p.Rank != other.Rank {
		return p.Rank - other.Rank
	}
	return cmp.Or(cmp.Compare(p.Subject, other.Subject), cmp.Compare(p.Version, other.Version))
}

// Entries are exported by ascending rank. The entries with each context's id counter come first, so that a registry whose
// import was interrupted assigns no id that the source has used. A version comes after every version that it references,
// unless the references form a cycle.
const (
	rankHighestID = iota
	rankSchema
	rankSchemaMax = iota + 1000
	rankConfig
	rankMode
)

// Order gives the positions of the entries of one state.
type Order struct {
	references func(Key) []rest.Reference
	ranks      map[Key]int // of versions that have references
}

// NewOrder returns an Order. references returns those of a version, or none if there is no such version.
func NewOrder(references func(Key) []rest.Reference) *Order {
	return &Order{references: references, ranks: make(map[Key]int)}
}

// Of returns an entry's position.
func (o *Order) Of(k Key) Position {
	p := Position{Subject: k.Subject, Version: k.Version}
	switch k.Kind {
	case KindSchema:
		p.Rank = o.rank(k)
	case KindConfig:
		p.Rank = rankConfig
	case KindMode:
		p.Rank = rankMode
	default:
		p.Rank = rankHighestID
	}
	return p
}

func (o *Order) rank(k Key) int {
	references := o.references(k)
	if len(references) == 0 {
		return rankSchema
	}
	rank, known := o.ranks[k]
	if !known {
		o.ranks[k] = rankSchemaMax // provisional: it ends the recursion if the references lead back to k
		for _, r := range references {
			rank = max(rank, o.rank(Target(k.Subject, r))+1)
		}
		rank = min(rank, rankSchemaMax)
		o.ranks[k] = rank
	}
	return rank
}
