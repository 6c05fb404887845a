// Package access has the commands for who may do what, and how fast: acl, user and quota.
package access

import (
	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
)

// Commands are "chronik acl", "chronik user" and "chronik quota".
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{aclCommand(env), userCommand(env), quotaCommand(env)}
}

// table says what a command has done to the rows, or deleted ones would look like what is left.
func table(p *cli.Page, cmd *cobra.Command, headers ...string) *cli.Rows {
	if done, ok := map[string]string{"create": "Created", "alter": "Altered", "set": "Set", "delete": "Deleted"}[cmd.Name()]; ok {
		p.Line("%s:", done)
	}
	return p.Table(headers...)
}
