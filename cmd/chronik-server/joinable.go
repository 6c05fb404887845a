package main

import (
	"context"
	"sync"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/node/config"
)

// joinable is a node that goes on as the controller of a cluster, in the same process, once other brokers join it.
type joinable struct {
	node
	rebuild func(*config.Config) (node, error)
	ready   chan struct{}
}

// Ready implements node. It is closed when the first of the runs serves clients.
func (j *joinable) Ready() <-chan struct{} { return j.ready }

// Run implements node.
func (j *joinable) Run(ctx context.Context) error {
	ready := sync.OnceFunc(func() { close(j.ready) })
	for n := j.node; ; {
		var watching sync.WaitGroup
		ended := make(chan struct{})
		watching.Go(func() {
			select {
			case <-n.Ready():
				ready()
			case <-ended:
			}
		})
		err := n.Run(ctx)
		close(ended)
		watching.Wait()
		joined := broker.Joined(err)
		if joined == nil {
			return err
		}
		if n, err = j.rebuild(joined); err != nil {
			return err
		}
	}
}
