package harness

import "golang.org/x/sync/errgroup"

// SuitesAtOnce is how many suites run concurrently: their JVMs wait for the broker more than half of the time.
const SuitesAtOnce = 3

// ForEachLimited calls run for each item, with at most limit calls at a time.
func ForEachLimited[T any](limit int, items []T, run func(i int, item T)) {
	var running errgroup.Group
	running.SetLimit(limit)
	for i, item := range items {
		running.Go(func() error { run(i, item); return nil })
	}
	_ = running.Wait() // no call returns an error
}
