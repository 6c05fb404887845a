package partition

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// ReserveProducer makes room for a producer's state in this replica, or returns a producers.ErrProducersFull.
func (p *Partition) ReserveProducer(user model.Principal, id model.ProducerID, now model.Timestamp) error {
	return p.log().ReserveProducer(user, id, now)
}

// ProducerCount returns how many producers the replica knows.
func (p *Partition) ProducerCount() int { return p.log().ProducerCount() }

// Producers lists the producers whose state the log keeps.
func (p *Partition) Producers() ([]producers.State, error) {
	if err := p.check(model.NoLeaderEpoch); err != nil {
		return nil, err
	}
	return p.log().Producers(), nil
}
