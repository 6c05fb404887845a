package client

import (
	"context"
	"testing"
)

// Tests with real brokers are in package client_test, since a broker's console imports this package.

const TokenURL = tokenURL

func LoginFile(mechanism, options string) string { return loginFile(mechanism, options) }

func OptionsOfFile(t *testing.T, text string) Options { return optionsOf(t, text) }

func (o Options) Look(ctx context.Context, server string) error { return o.look(ctx, server) }
