package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/adopt"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const adoptDescription = `adopt turns the directories of a cleanly stopped Kafka broker (KRaft, 3.3 to 4.4) into those of a
chronik node, without copying the logs. Stop Kafka everywhere, run adopt on each broker's machine as
the user that ran Kafka, and start chronik-server with the same settings. The cluster keeps its id,
topics, offsets, transactions, settings, ACLs, quotas and users, and clients go on without a restart.

It reads the settings as a node does, and checks everything before it changes anything. After an
interruption, run it again, or run --undo.

Kafka's files stay intact in the folder .kafka of each directory, so that --undo can roll back.
Until you run --finish, those files keep their disk space, even if retention deletes their records
in chronik.`

const adoptExamples = `  # what would be adopted, left behind or refused; Kafka may still be running
  chronik-server adopt --config server.properties --dry-run

  # on each broker, once Kafka is stopped everywhere
  chronik-server adopt --config server.properties

  # back to Kafka, as it was at the adoption
  chronik-server adopt --config server.properties --undo --discard-writes

  # when you are sure: delete Kafka's files, while the node runs
  chronik-server adopt --config server.properties --finish`

// adoptFlags holds the flags of "chronik-server adopt".
type adoptFlags struct {
	dryRun, undo, finish bool
	adopt.Options
}

func newAdoptCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "adopt", Short: "Take over the data directories of a stopped Kafka, in place",
		Long: adoptDescription, Example: adoptExamples, Args: noArguments,
	}
	a := new(adoptFlags)
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&a.dryRun, "dry-run", false, "check and report, and change nothing")
	f.StringVar(&a.Metadata, "metadata", "", "a copy of a dedicated controller's `directory`, used if its metadata is newer")
	f.BoolVar(&a.DropShareGroups, "drop-share-groups", false, "discard the state of share groups, which cannot be adopted")
	f.BoolVar(&a.undo, "undo", false, "roll back: return the directories to Kafka")
	f.BoolVar(&a.DiscardWrites, "discard-writes", false, "with --undo: delete all that was written since the adoption")
	f.BoolVar(&a.finish, "finish", false, "delete Kafka's files, after which --undo is impossible")
	flags := config.NewFlags(f)
	c.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if err := a.check(); err != nil {
			return &usageError{err}
		}
		if a.Config, err = config.Load(flags, config.RealSurroundings()); err != nil {
			return err
		}
		var stop func()
		a.FS = vfs.OS()
		a.Progress, stop = showProgress(escaping(cmd.ErrOrStderr()))
		text, err := a.run(withSettings(f, "chronik-server"))
		stop()
		if _, refused := errors.AsType[adopt.Refusals](err); err != nil && !refused {
			err = fmt.Errorf("%w\nRemove the cause, and run the same command again", err)
		}
		_, writeErr := io.WriteString(cmd.OutOrStdout(), text)
		return errors.Join(err, writeErr)
	}
	return c
}

// check rejects flags that contradict each other.
func (a *adoptFlags) check() error {
	undoOrFinish := a.undo || a.finish
	hasAdoptionFlags := a.dryRun || a.Metadata != "" || a.DropShareGroups
	switch {
	case a.undo && a.finish:
		return errors.New("--undo gives Kafka's files back, and --finish deletes them: give one of the two")
	case undoOrFinish && hasAdoptionFlags:
		return errors.New("--dry-run, --metadata and --drop-share-groups are for the adoption itself, not for --undo or --finish")
	case a.DiscardWrites && !a.undo:
		return errors.New("--discard-writes is for --undo")
	}
	return nil
}

// run performs the operation that the flags select, and returns the text to print. startCommand is the command that
// starts the node afterwards.
func (a *adoptFlags) run(startCommand string) (string, error) {
	message := func(changed bool, err error, ifChanged, ifUnchanged string) (string, error) {
		switch {
		case err != nil:
			return "", err
		case changed:
			return ifChanged + "\n", nil
		}
		return ifUnchanged + "\n", nil
	}
	switch {
	case a.undo:
		changed, err := adopt.Undo(a.Options)
		return message(changed, err, "The directories are Kafka's again. Undo the other brokers too, before you start Kafka anywhere.",
			"The directories are Kafka's already.")
	case a.finish:
		changed, err := adopt.Finish(a.Options)
		return message(changed, err, "Kafka's files are deleted.", "Kafka's files are deleted already.")
	case a.dryRun:
		r, err := adopt.Check(a.Options)
		next, err := message(!r.Adopted, err, "Nothing is refused, and nothing was changed. Run this without --dry-run to adopt.", adoptedAlready)
		return a.describe(r) + next, err
	}
	r, err := adopt.Run(a.Options)
	start := "start the node with: " + startCommand
	if a.Config.InImage {
		start = "start the container without the command adopt."
	}
	next, err := message(!r.Adopted, err, "Adopted. Kafka's files are kept in "+datadir.KafkaDir+" in each directory, until --finish.\n"+
		"Adopt the other brokers too, and "+start, adoptedAlready)
	return a.describe(r) + next, err
}

const adoptedAlready = "The directories are adopted already."

// describe formats a report for the operator. It returns "" if Kafka's metadata was not read.
func (a *adoptFlags) describe(r *adopt.Report) string {
	if r.Metadata == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Node         %d of cluster %s\n", a.Config.NodeID, r.ClusterID)
	fmt.Fprintf(&b, "Metadata     brokers: %d, topics: %d, as of offset %d\n", len(r.Metadata.Brokers), len(r.Metadata.Topics),
		r.Metadata.Position.Offset)
	fmt.Fprintf(&b, "Directories  %s\n", strings.Join(r.Directories, ", "))
	fmt.Fprintf(&b, "Replicas     %d, with %s that are linked, not copied\n", r.Replicas, printable.Bytes(r.Bytes))
	if r.Interrupted {
		b.WriteString("An earlier run was interrupted.\n")
	}
	if len(r.LeftBehind) > 0 {
		b.WriteString("\nLeft behind, or different:\n  - " + strings.Join(r.LeftBehind, "\n  - ") + "\n")
	}
	return b.String() + "\n"
}

// progressEvery is the interval between progress lines.
const progressEvery = 2 * time.Second

// showProgress starts a goroutine that periodically prints the latest progress passed to report. stop ends the
// goroutine.
func showProgress(w io.Writer) (report func(step string, done, total int), stop func()) {
	var line atomic.Pointer[string]
	var showing sync.WaitGroup
	stopped := make(chan struct{})
	tick := time.NewTicker(progressEvery)
	showing.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-tick.C:
			}
			if text := line.Load(); text != nil {
				fmt.Fprintln(w, *text) //nolint:errcheck // the work goes on
			}
		}
	})
	report = func(step string, done, total int) {
		if total > 0 {
			step = fmt.Sprintf("%s: %d of %d", step, done, total)
		}
		line.Store(&step)
	}
	stop = func() {
		tick.Stop()
		close(stopped)
		showing.Wait()
	}
	return report, stop
}

// withSettings returns a command followed by the configuration flags that the user has given. It leaves out the values
// of --override, which may be secrets.
func withSettings(f *pflag.FlagSet, words ...string) string {
	settings := pflag.NewFlagSet("", pflag.ContinueOnError)
	config.NewFlags(settings)
	f.Visit(func(given *pflag.Flag) {
		value := given.Value.String()
		switch {
		case settings.Lookup(given.Name) == nil:
			return
		case given.Name == "override":
			value = "..."
		}
		words = append(words, "--"+given.Name, value)
	})
	return printable.Command("%s", words)
}

// refuseUnadopted returns an error that names the command to run, if one of a node's directories has to be adopted first.
func refuseUnadopted(cfg *config.Config, f *pflag.FlagSet) error {
	err := datadir.RefuseUnadopted(vfs.OS(), append([]string{cfg.DataDir}, cfg.LogDirs...))
	if !errors.Is(err, datadir.ErrNotAdopted) {
		return err
	}
	command := "run `" + withSettings(f, "chronik-server", "adopt") + "`"
	if cfg.InImage {
		command = "run this container once with the command `" + withSettings(f, "/etc/kafka/docker/run", "adopt") + "`, " +
			"as the volume's owner, with the same variables and volumes"
	}
	return fmt.Errorf("%w: stop Kafka on all machines, and %s. With --dry-run it only checks, and --undo goes back to Kafka", err, command)
}
