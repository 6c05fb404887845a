package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/printable"
)

const (
	exitFailed      = 1
	exitUsage       = 2
	exitInterrupted = 130 // as shells report SIGINT
)

type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Usagef is the error of a wrong command line. The program exits with 2.
func Usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

type exitError int

func (e exitError) Error() string { return fmt.Sprint("exit status ", int(e)) }

// Exit ends the program with a code and no message.
func Exit(code int) error { return exitError(code) }

// Notef tells the user something that is no result, on a line of Err.
func (e *Env) Notef(format string, args ...any) {
	_, _ = fmt.Fprintln(e.Err, printable.Lines(fmt.Sprintf(format, args...))) // nobody else could be told
}

// Run runs the command that the arguments name, reports its error, and returns the exit code.
func (e *Env) Run(ctx context.Context, root *cobra.Command, args []string) int {
	defer e.close()
	e.interrupted = ctx.Done()
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetArgs(args)
	root.SetIn(e.In)
	root.SetOut(e.Out)
	root.SetErr(e.Err)
	root.InitDefaultCompletionCmd()
	began := false // cobra's own errors have no type, but all come before the command begins
	e.prepare(root, &began)
	cmd, err := root.ExecuteContextC(ctx)
	if code, ok := errors.AsType[exitError](err); ok || err == nil {
		return int(code)
	}
	if ctx.Err() != nil {
		e.Notef("%s: interrupted: %v", root.Name(), err)
		return exitInterrupted
	}
	e.Notef("%s: %v", root.Name(), err)
	if !began || errors.As(err, new(usageError)) {
		e.Notef("See %s --help.", cmd.CommandPath())
		return exitUsage
	}
	return exitFailed
}

// prepare has a command and those below it refuse wrong words in the same way.
func (e *Env) prepare(c *cobra.Command, began *bool) {
	for _, below := range c.Commands() {
		e.prepare(below, began)
	}
	if !c.Runnable() { // cobra would answer any word with help and success
		c.Args = knownCommand
		c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
		return
	}
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				return fmt.Errorf("%w\nUsage: %s", err, c.UseLine())
			}
			return nil
		}
	}
	if run := c.RunE; run != nil {
		c.RunE = func(c *cobra.Command, args []string) error {
			if e.flags.timeout <= 0 {
				return Usagef("--timeout must be more than 0")
			}
			*began = true
			return run(c, args)
		}
	}
}

func knownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	c.SuggestionsMinimumDistance = 2
	if near := c.SuggestionsFor(args[0]); len(near) > 0 {
		return Usagef("unknown command %q; did you mean %s?", args[0], strings.Join(near, " or "))
	}
	return Usagef("unknown command %q", args[0])
}
