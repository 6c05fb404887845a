//go:build linux

package faults

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/history"
)

// tryPolicies checks that an acknowledged topic policy holds, whichever node is the controller by then.
func (o *operator) tryPolicies(ctx context.Context, rng *rand.Rand) {
	if !o.target.CanUndelete() { // Kafka has no policies either
		return
	}
	err := o.record(history.Op{Kind: history.Operate, Value: "topic policy"}, func() error { return o.admin.TryPolicies(ctx, rng.IntN(1000)) })
	if errors.Is(err, admin.ErrPolicyIgnored) {
		o.policyErr = err
	}
}
