package harness

import (
	"context"
	"fmt"
	"math/rand/v2"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/bench/target"
	"github.com/chronik/chronik/internal/tools/bench/verify"
)

// Load is the options of one run of the load generator, whose records can be read back.
type Load struct {
	load.Options
	connection client.Options
}

// NewLoad validates a plan, and notes where the partitions of an existing topic start and end.
func NewLoad(ctx context.Context, connection client.Options, topic string, plan load.Plan) (*Load, error) {
	if err := plan.Check(); err != nil {
		return nil, err
	}
	opened, err := target.Open(ctx, connection, target.Spec{Topic: topic})
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	o := load.Options{Plan: plan, Client: connection.Kafka(), Topic: topic, Run: rand.Uint64()}
	if o.Starts, err = opened.Starts(ctx); err != nil {
		return nil, err
	}
	if o.Ends, err = opened.Ends(ctx); err != nil {
		return nil, err
	}
	return &Load{Options: o, connection: connection}, nil
}

// ReadBack compares what has been written to the topic since NewLoad with the run's ledger. It returns an error only if
// the topic cannot be read: CheckVerified judges the counts.
func (l *Load) ReadBack(ctx context.Context, ledger *verify.Ledger) (result.Verified, error) {
	opened, err := target.Open(ctx, l.connection, target.Spec{Topic: l.Topic})
	if err != nil {
		return result.Verified{}, err
	}
	defer opened.Close()
	ends, err := opened.Ends(ctx)
	if err != nil {
		return result.Verified{}, err
	}
	reading := verify.Reading{Client: l.Client, Topic: l.Topic, From: l.Ends, To: ends, Run: l.Run, Bytes: l.Plan.Shape.Size}
	return verify.ReadBack(ctx, reading, ledger)
}

// CheckVerified returns an error if a record is missing, damaged or duplicated.
func CheckVerified(topic string, v result.Verified) error {
	if v.Missing+v.Damaged+v.Duplicated > 0 {
		return fmt.Errorf("%s: %d records missing, %d damaged, %d duplicated", topic, v.Missing, v.Damaged, v.Duplicated)
	}
	return nil
}

// Sustained reports whether a side has kept up with a fixed rate. If not, its latency only says how long the run was.
func Sustained(side *result.Side, seconds, rate float64) bool { return side.Rate(seconds) >= 0.95*rate }
