package scripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
)

const connectionFlags = "bootstrap-server= command-config="

const (
	// waitSetting says how long Kafka's tools wait for a cluster that does not answer, and defaultWait is its default.
	waitSetting, defaultWait = "default.api.timeout.ms", time.Minute
	// requestTimeout is Kafka's default request.timeout.ms.
	requestTimeout = 30 * time.Second
	// attemptTimeout bounds one attempt to connect. A container's address may drop packets until the container has started.
	attemptTimeout = 5 * time.Second
	// metadataBackoff is Kafka's default retry.backoff.ms.
	metadataBackoff = 100 * time.Millisecond
)

// whileStarting paces the attempts at a cluster that is starting.
func whileStarting() retry.Backoff {
	return retry.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}
}

// properties are Java properties, by name.
type properties map[string]string

// or returns a property, or absent if it is not set.
func (p properties) or(name, absent string) string {
	if value, set := p[name]; set {
		return value
	}
	return absent
}

func (p properties) isTrue(name string) bool {
	return strings.EqualFold(strings.TrimSpace(p[name]), "true")
}

// properties returns the settings in the file that one flag names, overridden by the name=value pairs of another flag.
func (a arguments) properties(fileFlag, pairFlag string) (all properties, err error) {
	all = properties{}
	if a.has(fileFlag) {
		if all, err = client.ReadSettings(a.value(fileFlag)); err != nil {
			return nil, err
		}
	}
	for _, pair := range a.values[pairFlag] {
		name, value, _ := strings.Cut(pair, "=")
		all[name] = value
	}
	return all, nil
}

// connection says how to reach the cluster.
type connection struct {
	client.Options
	settings properties // all client settings
}

// connection reads the flags and client settings. Profiles and CHRONIK_BROKERS do not apply, since Kafka's scripts have neither.
func (c *call) connection() (to connection, err error) {
	if to.settings, err = c.properties("command-config", "command-property"); err != nil {
		return to, err
	}
	if to.Options, err = client.OptionsOf(to.settings); err != nil {
		return to, err
	}
	to.Origin, to.ID, to.Timeout, c.wait = "--bootstrap-server", to.settings["client.id"], requestTimeout, defaultWait
	to.Servers = client.SplitServers(c.value("bootstrap-server"))
	if !c.has("bootstrap-server") {
		to.Servers = client.ServersOf(to.settings)
	}
	if len(to.Servers) == 0 {
		return to, errors.New("--bootstrap-server must be specified")
	}
	if text, set := to.settings[waitSetting]; set {
		ms, err := strconv.ParseUint(strings.TrimSpace(text), 10, 31)
		if err != nil {
			return to, fmt.Errorf("%s is %.40q; write a number of milliseconds", waitSetting, text)
		}
		c.wait = time.Duration(ms) * time.Millisecond
	}
	return to, to.Check()
}

// connect waits until a broker is up.
func (c *call) connect(ctx context.Context) error {
	to, err := c.connection()
	if err != nil {
		return err
	}
	return c.await(ctx, to, 1)
}

// newClient returns a producer or consumer, after await. Like Kafka's, it lets the cluster create a missing topic.
func (c *call) newClient(to connection, options ...kgo.Opt) (*kgo.Client, error) {
	to.Servers, to.Tuning = c.cluster.Seeds, append(options, kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(metadataBackoff))
	return kgo.NewClient(to.Kafka()...)
}

// await waits until a number of brokers are up, since init containers start together with the cluster. It sets c.cluster and
// c.metadata.
func (c *call) await(ctx context.Context, to connection, brokers int) error {
	return c.keepTrying(ctx, strings.Join(to.Servers, ","), func(ctx context.Context) error { return c.reach(ctx, to.Options, brokers) })
}

// keepTrying repeats an attempt to reach a server for up to c.wait. A failed login ends the wait, as in Kafka's tools.
func (c *call) keepTrying(ctx context.Context, server string, attempt func(context.Context) error) error {
	waiting, cancel := context.WithTimeout(ctx, c.wait)
	defer cancel()
	var cause error
	err := whileStarting().Do(waiting, func(err error) bool { return !client.IsLoginError(err) }, func() error {
		err := attempt(waiting)
		if err != nil && waiting.Err() == nil { // else it only says that the time is over
			if cause == nil && !client.IsLoginError(err) { // a health check may be killed before the wait ends
				c.env.Notef("Waiting up to %s: %v", c.wait, err)
			}
			cause = err
		}
		return err
	})
	if err != nil {
		return cmp.Or(cause, fmt.Errorf("no answer from %s within %s", server, c.wait))
	}
	return nil
}

// reach makes one attempt for await.
func (c *call) reach(ctx context.Context, o client.Options, brokers int) error {
	o.Timeout = attemptTimeout
	probe, err := client.Open(ctx, o)
	if err != nil {
		return err
	}
	defer probe.Close()
	// Only the bootstrap server is asked: a health check may not reach the addresses that it advertises.
	if c.metadata, err = (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, probe.Seed()); err != nil {
		return err
	}
	if up := len(c.metadata.Brokers); up < brokers {
		return kafkaErrorf("Expected %d brokers but found only %d.", brokers, up)
	}
	o.Servers, o.Timeout = probe.Seeds, requestTimeout
	c.cluster, err = client.New(o)
	return err
}
