package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/cli/familiar"
)

const (
	exitFailed      = 1
	exitUsage       = 2
	exitInterrupted = 130 // as shells report SIGINT
)

type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Usagef returns a usage error, which makes the program exit with 2.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

type exitError int

func (e exitError) Error() string { return fmt.Sprint("exit status ", int(e)) }

// Exit returns an error that makes the program exit with the given code, without a message.
func Exit(code int) error { return exitError(code) }

// Notef prints a line to Err. It is for messages that are not part of the result.
func (e *Env) Notef(format string, args ...any) {
	_, _ = fmt.Fprintln(e.Err, printable.Lines(fmt.Sprintf(format, args...))) // there is nowhere else to report this
}

// Run runs the command that the arguments name, reports its error, and returns the exit code.
func (e *Env) Run(ctx context.Context, root *cobra.Command, args []string) int {
	defer e.close()
	e.interrupted = ctx.Done()
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetIn(e.In)
	root.SetOut(e.Out)
	root.SetErr(e.Err)
	root.InitDefaultCompletionCmd()
	root.InitDefaultHelpCmd()
	root.SetFlagErrorFunc(flagError)
	started := false // cobra's usage errors have no type, but all of them occur before RunE
	e.prepare(root, &args, &started)
	args, err := familiar.Resolve(root, args, IsDestructive)
	if err != nil {
		e.Notef("%s: %v", root.Name(), err)
		return exitUsage
	}
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return 0
	}
	if code, ok := errors.AsType[exitError](err); ok {
		e.noteMissingRights(ctx, cmd, err)
		e.noteChoice()
		return int(code)
	}
	if ctx.Err() != nil {
		e.Notef("%s: interrupted: %s", root.Name(), strings.TrimPrefix(err.Error(), "interrupted: "))
		return exitInterrupted
	}
	e.Notef("%s: %v", root.Name(), e.withLostQuorum(ctx, e.withOldNode(ctx, err)))
	e.noteMissingRights(ctx, cmd, err)
	e.noteChoice()
	if !started || errors.As(err, new(usageError)) {
		e.Notef("See %s --help.", cmd.CommandPath())
		return exitUsage
	}
	return exitFailed
}

// prepare wraps a command and its subcommands, so that all accept units, reject bad arguments in the same way, and set
// *started when they run. *line is the whole command line by then.
func (e *Env) prepare(c *cobra.Command, line *[]string, started *bool) {
	units.Accept(c.Flags())
	units.Accept(c.PersistentFlags())
	for _, below := range c.Commands() {
		e.prepare(below, line, started)
	}
	if c.HasSubCommands() {
		c.Args = knownCommand
	}
	if !c.Runnable() { // for an unknown subcommand, cobra would print the help and succeed
		c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
		return
	}
	if check := c.Args; check != nil && !c.HasSubCommands() {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				return fmt.Errorf("%w\nUsage: %s", err, c.UseLine())
			}
			return nil
		}
	}
	if run := c.RunE; run != nil {
		c.RunE = func(c *cobra.Command, args []string) error {
			if err := e.checkFlags(c.Flags()); err != nil {
				return err
			}
			if err := checkSlips(c, *line, args); err != nil {
				return err
			}
			*started, e.destructive = true, IsDestructive(c)
			return run(c, args)
		}
	}
}
