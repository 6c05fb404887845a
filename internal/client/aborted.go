package client

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// AbortedIn returns the aborted transactions in a Fetch response, for record.NewCommittedFilter.
func AbortedIn(p *kmsg.FetchResponseTopicPartition) []record.Aborted {
	aborted := make([]record.Aborted, len(p.AbortedTransactions))
	for i, a := range p.AbortedTransactions {
		aborted[i] = record.Aborted{ProducerID: model.ProducerID(a.ProducerID), FirstOffset: model.Offset(a.FirstOffset)}
	}
	return aborted
}
