package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/node/config"
)

// failingNode logs, and fails. Its log is read only from then on.
type failingNode struct {
	fakeNode
	logged chan struct{}
}

func (n failingNode) Run(context.Context) error {
	n.log.Info("first words")
	n.log.Info("last words")
	close(n.logged)
	return errors.New("the disk is gone")
}

func TestANodeGoesOnWhileItsLogIsNotReadAndFlushesIt(t *testing.T) {
	r, w := io.Pipe()
	logged := make(chan struct{})
	go func() {
		defer w.Close()
		run(t.Context(), []string{"--data-dir", t.TempDir()}, io.Discard, w, process{build: func(_ *config.Config, log *slog.Logger) (node, error) {
			return failingNode{fakeNode{log: log}, logged}, nil
		}})
	}()
	<-logged
	all, _ := io.ReadAll(r)
	_, rest, _ := strings.Cut(string(all), "first words")
	if _, rest, _ = strings.Cut(rest, "last words"); !strings.Contains(rest, "the disk is gone") {
		t.Errorf("%s", all)
	}
}
