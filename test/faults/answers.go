//go:build linux

package faults

import (
	"errors"

	"github.com/chronik/chronik/test/faults/cluster"
)

// answers counts what the observer has seen of a run.
type answers struct {
	responses, clients int
	missedPackets      int
}

// observe has the result's observer check the answers to all clients, until stop adds its findings to the problems.
func (e *environment) observe(c *cluster.Cluster, res *result) (stop func() error, err error) {
	captured, err := c.Observe(&res.observer)
	if err != nil {
		return nil, err
	}
	return func() (err error) {
		res.answers.missedPackets, err = captured.Stop()
		res.answers.responses, res.answers.clients = res.observer.Checked()
		if res.answers.responses == 0 {
			err = errors.Join(err, errors.New("the observer has seen no response"))
		}
		_, ours := e.target.(cluster.Chronik)
		for _, f := range res.observer.Findings() {
			if ours || f.Rule.HoldsForKafka() {
				res.problem("%s", f)
			}
		}
		return err
	}, nil
}
