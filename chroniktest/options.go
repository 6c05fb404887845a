package chroniktest

import "github.com/chronik/chronik/internal/testkit/embedded"

// Option changes how Start sets a cluster up.
type Option func(*options)

type options embedded.Options

// Nodes sets the number of nodes, from 1 to 9. Their ids start at 1. The default is one node.
func Nodes(count int) Option { return func(o *options) { o.Nodes = count } }

// OnDisk keeps the data in a temporary directory instead of in memory.
func OnDisk() Option { return func(o *options) { o.OnDisk = true } }

// Setting gives all nodes a broker setting, such as "num.partitions". Ids, listeners and directories cannot be set.
func Setting(name, value string) Option { return func(o *options) { o.Settings[name] = value } }
