package client

import (
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Wrap returns a Cluster that sends its requests through a client which the caller owns.
func Wrap(requests *kgo.Client) *Cluster {
	return &Cluster{Client: kadm.NewClient(requests), requests: requests}
}
