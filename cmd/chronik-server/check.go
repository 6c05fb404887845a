package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func newCheckCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "check",
		Short: "Check a node's settings and certificates without starting it",
		Long: `check takes the flags, variables and file that a node takes, and fails if a new node would refuse
them. It opens no port and does not touch the data, so it can run beside the node before a restart.
In an object store (remote.storage.url) it writes, reads and deletes one small object.`,
		Example: "  chronik-server config check --config server.properties",
		Args:    noArguments,
	}
	flags := config.NewFlags(c.Flags())
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		cfg, err := config.Load(flags, config.RealSurroundings())
		if err != nil {
			return err
		}
		if err := refuseUnadopted(cfg, cmd.Flags()); err != nil {
			return err
		}
		log := newLogger(cmd.ErrOrStderr(), cfg.Log)
		// A node that was one of a dynamic quorum of Kafka's has the voters in its data directory.
		if adopted, _ := firststart.Open(vfs.OS(), cfg.DataDir, log); adopted != nil { // this user may not be allowed to look
			if cfg, err = adopted.Config(cfg); err != nil {
				return err
			}
		}
		logConfigNotes(log, cfg)
		if err := cfg.Check(log); err != nil {
			return err
		}
		if _, err := cfg.Remote.Open(cmd.Context(), log); err != nil {
			return err
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), "The settings are valid.")
		return err
	}
	return c
}
