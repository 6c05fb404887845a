package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
)

const (
	defaultTimeout = 10 * time.Second
	// Connect waits this long for the other bootstrap servers to say which cluster they are in. One that hangs, or that only a
	// tunnel reaches, costs that much, so a command waits long only where the wrong cluster would be changed.
	identityWait, longIdentityWait = 250 * time.Millisecond, 2 * time.Second
)

// Env is the environment of one run of a command: its streams, the global flags and the connection. Callers set only the streams.
type Env struct {
	In       io.Reader
	Out, Err io.Writer

	flags       flags
	interrupted <-chan struct{}
	printed     bool
	destructive bool // see MarkDestructive
	needs       map[*cobra.Command][]Need

	found struct {
		sync.Once
		target target
		err    error
	}
	registryCheck struct {
		sync.Once
		err error
	}
	adminCheck struct {
		sync.Once
		foreign bool // the profile's admin addresses are another cluster's
	}
	cluster struct {
		sync.Mutex // held while connecting, so that callers share one client
		open       *client.Cluster
		unreached  bool // the last attempt has reached no broker, or was refused
		needsTLS   bool // it was refused for lack of TLS
	}
}

// Options returns the connection options, for a command that needs its own client. After Connect they list only the
// bootstrap server that answered.
func (e *Env) Options() (client.Options, error) {
	return e.OptionsWithin(context.Background(), e.Timeout())
}

// OptionsWithin is Options with another timeout for requests. In a container it asks the node there, until ctx ends.
func (e *Env) OptionsWithin(ctx context.Context, timeout time.Duration) (client.Options, error) {
	e.cluster.Lock()
	defer e.cluster.Unlock()
	o, err := e.options()
	o.Timeout = timeout
	if e.cluster.open != nil {
		o.Servers = e.cluster.open.Seeds
	}
	if err == nil {
		o, _ = fromHere(ctx, o)
	}
	return o, err
}

func (e *Env) options() (client.Options, error) {
	t, err := e.target()
	if err != nil {
		return client.Options{}, err
	}
	return e.optionsOf(t)
}

func (e *Env) optionsOf(t target) (client.Options, error) {
	o, err := client.OptionsOf(t.Settings)
	if err != nil {
		return o, fmt.Errorf("%s: %w", t.settingsOrigin, err)
	}
	o.Servers, o.Origin, o.Timeout = t.Brokers, t.origin, e.Timeout()
	o.SettingsOrigin = t.settingsOrigin
	if strings.Contains(t.origin, " ") { // a profile or a file, which the addresses follow
		o.Origin += " at"
	} else if t.origin == "" {
		o.Origin = "the default address"
	}
	return o, nil
}

// Connect returns the shared client of the cluster, and connects on first use. After a failure the next call tries
// again. Run closes the client.
func (e *Env) Connect(ctx context.Context) (*client.Cluster, error) {
	e.cluster.Lock()
	defer e.cluster.Unlock()
	if e.cluster.open != nil {
		return e.cluster.open, nil
	}
	o, err := e.options()
	if err != nil {
		return nil, err
	}
	c, err := openFromHere(ctx, o)
	e.cluster.unreached = err != nil && !errors.As(err, new(*client.NoQuorumError))
	e.cluster.needsTLS = errors.Is(err, client.ErrNeedsTLS)
	if err != nil {
		return nil, err
	}
	if err := e.CheckBrokers(ctx); err != nil {
		c.Close()
		return nil, err
	}
	e.cluster.open = c
	e.warnOfLostQuorum(ctx)
	return c, nil
}

// CheckBrokers refuses bootstrap servers of several clusters, of which the fastest would get the command. Those of a repeated
// --brokers count too, and for a destructive command those of an overruled profile: a tunnel leads to the same cluster.
// Connect calls it. A command with connections of its own does so after Options.
func (e *Env) CheckBrokers(ctx context.Context) error {
	t := e.found.target
	earlier := &target{Brokers: e.flags.earlierBrokers, Settings: t.Settings, origin: "--brokers is given twice: the first"}
	if e.destructive {
		return e.checkOneCluster(ctx, longIdentityWait, earlier, t.overruled)
	}
	return e.checkOneCluster(ctx, identityWait, earlier)
}

// checkOneCluster fails if the target's brokers and the others answer as more than one cluster. It skips nil.
func (e *Env) checkOneCluster(ctx context.Context, wait time.Duration, others ...*target) error {
	var all []client.Options
	for _, t := range append(others, &e.found.target) {
		if t == nil {
			continue
		}
		if o, err := e.optionsOf(*t); err == nil { // else --command-config has replaced unusable settings, or Connect says why
			all = append(all, o)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, min(wait, e.Timeout()))
	defer cancel()
	if err := client.CheckOneCluster(ctx, all...); err != nil {
		return usageError{err}
	}
	return nil
}

func (e *Env) close() {
	if e.cluster.open != nil {
		e.cluster.open.Close()
	}
}
