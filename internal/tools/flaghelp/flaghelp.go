// Package flaghelp shapes the lists of commands and flags in the help of all programs.
package flaghelp

import "github.com/spf13/pflag"

// Plain wraps a command's usage function, so that it lists a switch as --yes. pflag would write --yes[=true|false], and
// move all descriptions to the right.
func Plain[Command interface{ Flags() *pflag.FlagSet }](usage func(Command) error) func(Command) error {
	return func(c Command) error {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				f.Value = struct{ pflag.Value }{f.Value} // hides the method IsBoolFlag
			}
		})
		return usage(c)
	}
}
