//go:build older

package main

import "github.com/twmb/franz-go/pkg/kgo"

func consumerProtocol() kgo.Opt { panic("this release of franz-go does not have KIP-848") }
