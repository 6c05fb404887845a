package partition

import "github.com/chronik/chronik/internal/kafka/model"

// ReserveProducer makes room for a producer's state in this replica, or returns a storage.ErrProducersFull.
func (p *Partition) ReserveProducer(user model.Principal, id model.ProducerID, now model.Timestamp) error {
	return p.log().ReserveProducer(user, id, now)
}

// ProducerCount returns how many producers the replica knows.
func (p *Partition) ProducerCount() int { return p.log().ProducerCount() }
