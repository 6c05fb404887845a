package interop

import "golang.org/x/sync/errgroup"

// suitesAtOnce is how many suites run concurrently: their JVMs wait for the broker about half of the time.
const suitesAtOnce = 2

// forEachLimited calls run for each item, with at most limit calls at a time.
func forEachLimited[T any](limit int, items []T, run func(i int, item T)) {
	var running errgroup.Group
	running.SetLimit(limit)
	for i, item := range items {
		running.Go(func() error { run(i, item); return nil })
	}
	_ = running.Wait() // no call returns an error
}
