// Package scripts has stand-ins for Kafka's scripts and for rpk, for the health checks and init containers of existing compose files.
//
// The program acts as a script if it is started under the script's name. A stand-in has the commonly used flags, and prints what
// Kafka 4 prints. Anything else is refused with the chronik command that takes its place.
package scripts

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/familiar"
)

// names has the names of the scripts, including those that are only refused. It is a file so that the packaging can read it.
//
//go:embed names.txt
var names string

const (
	exitFailed      = 1 // Kafka's scripts have no other code for a usage error
	exitInterrupted = 130
)

// script is a stand-in.
type script struct {
	flags string // see parse
	run   func(*call, context.Context) error
}

func standIns() map[string]script {
	return map[string]script{
		"kafka-topics":              {topicsFlags, (*call).topics},
		"kafka-broker-api-versions": {connectionFlags, (*call).apiVersions},
		"kafka-cluster":             {"bootstrap-server|b= command-config|config|c=", (*call).clusterID},
		"kafka-metadata-quorum":     {connectionFlags + " status", (*call).quorumStatus},
		"kafka-get-offsets":         {connectionFlags + " topic= time=", (*call).offsets},
		"kafka-console-producer":    {producerFlags, (*call).produce},
		"kafka-console-consumer":    {consumerFlags, (*call).consume},
		"kafka-consumer-groups":     {groupsFlags, (*call).groups},
		"kafka-configs":             {configsFlags, (*call).configs},
		"kafka-acls":                {aclsFlags, (*call).acls},
		"rpk":                       {rpkFlags, (*call).rpk},
		"cub":                       {readyFlags, (*call).ready},
		"ub":                        {readyFlags, (*call).ready},
	}
}

// Name returns the script that a program's path names, such as kafka-topics for bin/kafka-topics.sh.
func Name(program string) (name string, isScript bool) {
	name = strings.TrimSuffix(filepath.Base(program), ".sh")
	return name, name == "rpk" || slices.Contains(strings.Fields(names), name) // the image has a script for rpk, and no link
}

// call is one run of a stand-in.
type call struct {
	arguments
	env      *cli.Env
	out      *bufio.Writer
	cluster  *client.Cluster        // nil before connect
	metadata *kmsg.MetadataResponse // the answer that connect has got, without topics
	wait     time.Duration          // how long to wait for the cluster
}

// printf prints a line of the result.
func (c *call) printf(format string, args ...any) {
	_, _ = c.out.WriteString(printable.Lines(fmt.Sprintf(format, args...)) + "\n") // Flush returns the error
}

// textOrNull returns a nullable string as Java prints it.
func textOrNull(text *string) string {
	if text == nil {
		return "null"
	}
	return *text
}

// unsupportedError is a request that the real script may serve, and the stand-in does not.
type unsupportedError struct{ error }

func unsupportedf(format string, args ...any) error {
	return unsupportedError{fmt.Errorf(format, args...)}
}

// Run runs a script, reports its error, and returns the exit code. root has the commands that a refusal suggests.
func Run(ctx context.Context, env *cli.Env, root *cobra.Command, name string, args []string) int {
	s, exists := standIns()[name]
	err := unsupportedf("chronik has no stand-in for %s.", name)
	if exists {
		err = s.execute(ctx, env, args)
	}
	switch {
	case ctx.Err() != nil:
		return exitInterrupted
	case err == nil:
		return 0
	}
	env.Notef("%v", err)
	if errors.As(err, new(unsupportedError)) {
		if exists {
			env.Notef("This is chronik's stand-in for %s. Its flags are %s.", name, listFlags(s.flags))
		}
		if name != "rpk" { // whose commands the table has without that word
			args = append([]string{name}, args...)
		}
		env.Notef("%s", cmp.Or(familiar.Equivalent(root, args), "chronik cheat lists chronik's own commands."))
	}
	return exitFailed
}

func (s script) execute(ctx context.Context, env *cli.Env, args []string) error {
	parsed, err := parse(s.flags+" help|h version", args)
	c := &call{arguments: parsed, env: env, out: bufio.NewWriter(env.Out)}
	switch {
	case err != nil:
	case c.has("help"):
		err = unsupportedf("The original's documentation describes the flags.")
	case c.has("version"):
		c.printf("%s (chronik)", release.Version)
	default:
		err = s.run(c, ctx)
	}
	if c.cluster != nil {
		c.cluster.Close()
	}
	return cmp.Or(err, c.out.Flush())
}
