//go:build !older

package main

import "github.com/twmb/franz-go/pkg/kgo"

// consumerProtocol selects KIP-848.
func consumerProtocol() kgo.Opt { return kgo.ServerSideBalancer() }
