// Package tiering starts MinIO, Garage and Azurite, checks the contract of an object store on each, and tiers a topic
// into it. It needs micromamba.
package tiering
