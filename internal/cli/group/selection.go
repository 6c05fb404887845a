package group

import (
	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client/consumers"
)

func parseSelection(words []string) (consumers.Selection, error) {
	chosen, err := consumers.ParseSelection(words)
	if err != nil {
		return nil, cli.Usagef("--topic %w", err)
	}
	return chosen, nil
}
