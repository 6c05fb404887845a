package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/printable"
)

// warnOfLostQuorum is called on connecting. A node without a quorum may still answer, with metadata that can be stale, and
// a command that changes metadata would wait without a reason.
func (e *Env) warnOfLostQuorum(ctx context.Context) {
	if lost := client.LostQuorum(ctx, e.cluster.open.Seed()); lost != nil {
		e.Notef("Warning: %v.", lost)
	}
}

// withLostQuorum puts a lost quorum before a command's error, which is then only a consequence.
func (e *Env) withLostQuorum(ctx context.Context, err error) error {
	if e.cluster.open == nil || errors.As(err, new(usageError)) || errors.As(err, new(*client.NoQuorumError)) {
		return err
	}
	if lost := client.LostQuorum(ctx, e.cluster.open.Seed()); lost != nil {
		return fmt.Errorf("%w (%w)", lost, err)
	}
	return err
}

// withOldNode replaces the error for a missing extension, if the cause is a node of an old release and not Apache Kafka.
func (e *Env) withOldNode(ctx context.Context, err error) error {
	if _, lacks := errors.AsType[client.NeedsChronik](err); !lacks || e.cluster.open == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, e.Timeout())
	defer cancel()
	if old, ok := errors.AsType[client.OldNodesError](client.CheckRelease(ctx, e.cluster.open.Seed())); ok {
		return old
	}
	return err
}

// noteChoice follows a failure to connect. It says what has chosen the cluster if the command line does not show that, and how
// to choose another.
func (e *Env) noteChoice() {
	t := e.found.target
	switch {
	case !e.cluster.unreached, t.profileOrigin == "--profile":
	case t.profileOrigin != "":
		e.Notef("%s has chosen profile %s. If you mean another cluster, unset that variable, or add -b HOST:PORT.", t.profileOrigin, t.profile)
	case t.profile != "":
		e.Notef("Profile %s is in use because it is the current one, in %s.\n"+
			"If you mean another cluster, add -b HOST:PORT, or run chronik profile use NAME. `chronik profile use --none` returns to %s.",
			t.profile, profilesPath(), defaultBroker)
	case t.origin == "" && !e.cluster.needsTLS:
		e.Notef("No flag, variable or profile names a cluster. Name one with -b HOST:PORT, or start a node here with chronik-server.\n" +
			"If a cluster runs here and only this node is down, name another node, such as -b localhost:9093 for chronik-server dev.")
	case t.settingsOrigin == "":
		// Brokers that are named alone get no profile's TLS and login.
		if all, _ := LoadProfiles(); len(all.Named[all.Current].Settings) > 0 && client.ShareServer(t.Brokers, all.Named[all.Current].Brokers) {
			e.Notef("With %s, the TLS and login of the current profile are not used. To use them, add %s.",
				t.origin, printable.Command("--profile %s", all.Current))
		} else if e.cluster.needsTLS {
			e.Notef("No profile is in use. If chronik-server init has secured this cluster, make a profile from its directory:\n" +
				"  chronik profile create NAME --from-init DIR\n  chronik profile use NAME")
		}
	}
}

// Suggest adds the flags that have chosen this run's cluster to a chronik command line, so that it goes to the same
// cluster when it is pasted. It returns the command line of another program unchanged.
func (e *Env) Suggest(command string) string {
	rest, ours := strings.CutPrefix(command, "chronik ")
	if !ours {
		return command
	}
	words := []string{"chronik"}
	for _, flag := range [][2]string{
		{"--profile", e.flags.profile}, {"--brokers", strings.Join(e.flags.brokers, ",")}, {"--command-config", e.flags.commandConfig},
	} {
		if flag[1] != "" {
			words = append(words, flag[:]...)
		}
	}
	return printable.Command("%s", words) + " " + rest
}
