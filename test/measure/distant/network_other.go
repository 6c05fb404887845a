//go:build !linux

package distant

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/test/measure/harness"
)

func withCluster(context.Context, *harness.Env, time.Duration, func(*harness.Cluster) error) error {
	return errors.New("only Linux can delay the packets between nodes")
}
