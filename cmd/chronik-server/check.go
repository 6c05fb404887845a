package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func newCheckCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "check",
		Short: "Check a node's settings and certificates without starting it",
		Long: `check tests a node's settings without starting the node. Give it the same flags, environment
variables and file as the node, and the word raft-cluster if the node has it. It fails if the node
would refuse those settings.

check opens no port and does not change the data directory, so you can run it beside the running
node, before a restart or an upgrade. If remote.storage.url is set, check writes, reads and deletes
one small object in that store.`,
		Example: "  chronik-server config check --config server.properties",
		Args:    noArguments,
	}
	c.RunE = checkSettings(config.NewFlags(c.Flags()))
	cluster := &cobra.Command{
		Use:     "raft-cluster",
		Short:   "Check the settings of a node that is started with raft-cluster",
		Long:    "raft-cluster is config check with the flags of chronik-server raft-cluster.",
		Example: "  chronik-server config check raft-cluster --node-id 1 --peers 2@localhost:9193,3@localhost:9194",
		Args:    noArguments,
	}
	cluster.RunE = checkSettings(config.NewClusterFlags(cluster.Flags()))
	c.AddCommand(cluster)
	return c
}

// checkSettings returns the function that runs config check with the given flags.
func checkSettings(flags *config.Flags) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, _ []string) error {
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
		if cfg.IfAlone != nil {
			if alone, _ := bootstrap.IsStandalone(vfs.OS(), cfg.DataDir, cfg.NodeID); alone {
				return cfg.IfAlone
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
}
