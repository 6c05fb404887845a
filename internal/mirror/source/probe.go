package source

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
)

// probeTimeout is how long Probe waits for a source.
const probeTimeout = 10 * time.Second

// Probe connects to a source and authenticates. If that fails, the error says what is wrong with the address or the
// credentials.
func Probe(ctx context.Context, o client.Options) error {
	o.Timeout = probeTimeout
	c, err := client.Open(ctx, o)
	if err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), "--command-config", "--source-config"))
	}
	c.Close()
	return nil
}
