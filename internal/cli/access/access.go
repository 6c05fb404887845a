// Package access has the commands for who may do what, and how fast: acl, user and quota.
package access

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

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

// refusal prefers the broker's own words to the general ones of an error code.
func refusal(err error, message *string) error {
	code, ok := errors.AsType[*kerr.Error](err)
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return errors.New("the cluster checks no ACLs: set authorizer.class.name on all nodes")
	case ok && message != nil && *message != "":
		return fmt.Errorf("%s: %s", code.Message, *message)
	}
	return err
}
