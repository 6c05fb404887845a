package main

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/tools/setup"
)

const initDescription = `init writes everything that a secured cluster needs into one directory: its own certificate
authorities (CAs), a certificate and a server.properties for each node, a certificate and
settings for Java and librdkafka for the administrator, and a configuration for Prometheus.
It starts nothing and overwrites nothing.

Clients authenticate with a certificate (mTLS, port 9092) or a password (SCRAM, port 9292),
and are authorized by ACLs. Nodes authenticate each other with certificates (port 9192).
Metrics and debug pages require a token (port 19092). All ports use TLS.
The audit log is on, passwords are checked again every hour, and the secrets in mirrors
and restore points are encrypted.

The files refer to each other by absolute paths: choose a --dir that can exist on all hosts.
For the systemd service of the .deb and .rpm, run it as root with --dir /etc/chronik/secure.
The service can then read the nodes' files, and their data goes to /var/lib/chronik.`

const initExamples = `  # one node on this machine
  chronik-server init
  chronik-server --config secure/node1/server.properties

  # three on this machine, and three on hosts of their own
  chronik-server init --dir trial --nodes 3
  chronik-server init --dir production --hosts a.example,b.example,c.example

  # one more user, one more node, and new certificates for all
  chronik-server init user alice
  chronik-server init node d.example --dir production
  chronik-server init renew

  # rotate the CAs while the cluster runs; distribute the changed files after each step
  chronik-server init new-ca
  chronik-server init renew
  chronik-server init drop-old-ca`

// initFlags holds the flags of "chronik-server init" and its subcommands.
type initFlags struct {
	dir   string
	days  int
	nodes int
	plan  setup.Plan
}

func newInitCommand() *cobra.Command {
	var i initFlags
	c := &cobra.Command{
		Use:     "init",
		Short:   "Create TLS certificates and settings for a secured cluster",
		Long:    initDescription,
		Example: initExamples,
		Args:    noCommand,
		RunE:    i.create,
	}
	c.PersistentFlags().StringVar(&i.dir, "dir", "secure", "`directory` of all files")
	f := c.Flags()
	f.SortFlags = false
	f.IntVar(&i.nodes, "nodes", 1, "`number` of nodes, all on localhost")
	f.StringSliceVar(&i.plan.Hosts, "hosts", nil, "`host,...` with one node each, by the names that clients and other nodes use")
	f.IntVar(&i.plan.KafkaPort, "kafka-port", 9092, "`port` for clients with a certificate; all other ports move with it")
	c.AddCommand(
		i.withDays(i.change("user NAME", "Create a certificate and client settings for a new user", oneArgument, i.addUser)),
		i.withDays(i.change("node HOST", "Create the files of a new node, which joins the cluster", oneArgument, i.addNode)),
		i.withDays(i.change("renew", "Replace the keys and certificates of all nodes and users", noArguments, i.renew)),
		i.change("new-ca", "Start a CA rotation: create new CAs, trusted in addition to the old ones", noArguments, addAuthority),
		i.change("drop-old-ca", "Finish a CA rotation: stop trusting the old CAs, after new-ca and renew", noArguments, dropAuthority),
	)
	return i.withDays(c)
}

func oneArgument(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return &usageError{fmt.Errorf("an argument is missing: %s", cmd.UseLine())}
	}
	return noArguments(cmd, args[1:])
}

// withDays adds the --days flag to a command that issues certificates.
func (i *initFlags) withDays(c *cobra.Command) *cobra.Command {
	c.Flags().IntVar(&i.days, "days", 730, "`number` of days that certificates are valid")
	c.PreRunE = func(*cobra.Command, []string) error {
		if i.days < 1 || i.days > setup.DaysMax {
			return &usageError{fmt.Errorf("--days %d: certificates last 1 to %d days", i.days, setup.DaysMax)}
		}
		return nil
	}
	return c
}

func (i *initFlags) create(cmd *cobra.Command, _ []string) error {
	switch named := cmd.Flags().Changed("hosts"); {
	case named && cmd.Flags().Changed("nodes"):
		return &usageError{errors.New("--hosts says how many nodes there are; leave --nodes out")}
	case i.nodes < 1 || i.nodes > setup.NodesMax:
		return &usageError{fmt.Errorf("--nodes %d: choose 1 to %d", i.nodes, setup.NodesMax)}
	case !named:
		i.plan.Hosts = slices.Repeat([]string{"localhost"}, i.nodes)
	}
	nodes, administrator, err := setup.Create(i.dir, i.plan, i.days)
	if err == nil {
		_, err = io.WriteString(cmd.OutOrStdout(), firstSteps(i.plan, nodes, administrator))
	}
	return err
}

// change builds a subcommand that modifies a directory created by init, and then prints the next steps.
func (i *initFlags) change(
	use, short string, args cobra.PositionalArgs, do func(*setup.Directory, []string) (string, error),
) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: args, RunE: func(cmd *cobra.Command, args []string) error {
		d, err := setup.Open(i.dir)
		if err != nil {
			return err
		}
		next, err := do(d, args)
		if err == nil {
			_, err = io.WriteString(cmd.OutOrStdout(), next)
		}
		return err
	}}
}

func (i *initFlags) addUser(d *setup.Directory, args []string) (string, error) {
	h, err := d.AddUser(args[0], i.days)
	return userSteps(h), err
}

func (i *initFlags) addNode(d *setup.Directory, args []string) (string, error) {
	h, err := d.AddNode(args[0], i.days)
	if !d.HasSealingKeys() {
		return nodeSteps(h) + withoutSealingKeys, err
	}
	return nodeSteps(h), err
}

func (i *initFlags) renew(d *setup.Directory, _ []string) (string, error) {
	all, err := d.Renew(i.days)
	return expiries(all...) + handOut, err
}

func addAuthority(d *setup.Directory, _ []string) (string, error) {
	begun, err := d.AddAuthority()
	if !begun {
		return "A change of CAs has begun before; no further ones were made.\n" + afterNewCA, err
	}
	return afterNewCA, err
}

func dropAuthority(d *setup.Directory, _ []string) (string, error) {
	return afterDrop, d.DropAuthority()
}
