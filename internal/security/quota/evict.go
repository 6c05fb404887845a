package quota

import (
	"cmp"
	"slices"
)

// Evict chooses the items that a full store drops to free excess. It is for what nobody is refused, and is forgotten
// instead. The user who holds the most gives way, so that no user can push out the items of one who holds less.
//
// items are in the order in which each user gives them up. of returns an item's user and its size.
func Evict[Item any, User comparable](items []Item, excess int, of func(Item) (User, int)) (dropped []Item) {
	if excess <= 0 {
		return nil
	}
	type candidate struct {
		item Item
		size int
		held int // by its user, once the items before it are dropped
	}
	all, held := make([]candidate, len(items)), make(map[User]int)
	for i, item := range slices.Backward(items) {
		user, size := of(item)
		held[user] += size
		all[i] = candidate{item, size, held[user]}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.held, a.held) })
	for ; excess > 0 && len(all) > 0; all = all[1:] {
		dropped, excess = append(dropped, all[0].item), excess-all[0].size
	}
	return dropped
}
