package server

import (
	"context"
	"testing"
)

// BenchmarkSerialBudget is the time that a request spends under the lock of a node's request memory.
func BenchmarkSerialBudget(b *testing.B) {
	shared, user := &budget{limit: 1 << 30}, new(account)
	b.RunParallel(func(pb *testing.PB) {
		c := claim{budget: shared, account: user}
		for pb.Next() {
			if err := c.reserve(context.Background(), 4096, -1); err != nil {
				b.Error(err)
			}
			c.release(4096)
		}
	})
}
