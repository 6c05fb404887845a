package client

import "github.com/twmb/franz-go/pkg/kmsg"

// Seed carries requests to the first of Seeds. It needs no metadata, so it also reaches a node
// that is fenced or cut off from the others.
func (c *Cluster) Seed() kmsg.Requestor { return c.requests.SeedBrokers()[0] }
