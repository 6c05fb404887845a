package topic

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/tools/cli"
)

// exitBrokenPipe is how shells report SIGPIPE.
const exitBrokenPipe = 141

// untilPipeCloses runs a consumer, and ends it in good order when the reader of its output has gone, as head does. SIGPIPE
// would kill a group's member before it has left, and an idle consumer would not notice at all.
func untilPipeCloses(ctx context.Context, out io.Writer, consume func(context.Context) error) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGPIPE) // writes now fail instead
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	closed := cli.Exit(exitBrokenPipe)
	if file, ok := out.(*os.File); ok {
		go func() {
			if host.AwaitClosedPipe(file) {
				cancel(closed)
			}
		}()
	}
	err := consume(ctx)
	if errors.As(err, new(*fs.PathError)) && errors.Is(err, syscall.EPIPE) || err != nil && errors.Is(context.Cause(ctx), closed) {
		return closed
	}
	return err
}
