package partition

import (
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
)

// Peers carries messages to the other replicas. Its methods are called with a partition's lock
// held: they must neither block nor call the partition. Messages may be lost; then Peers calls
// Reconnect.
type Peers interface {
	// Send sends a message to the partition's replica on a node. It replaces an earlier message
	// to that replica that has not been sent yet.
	Send(to model.NodeID, p *Partition, m replica.Message, by Sender)
	// SendStartOver is Send for a leader's Agreed that has the follower start over with these producers.
	SendStartOver(to model.NodeID, p *Partition, m replica.Message, producers []byte)
	// Wake says that Next has something for a follower.
	Wake(follower model.NodeID, p *Partition, due Due, by Sender)
	// PushToFollower and PushToLeader send what Send and Wake were called for with CallerSends.
	// They are called with none of the partition's locks held, and do not wait: what cannot be
	// sent at once is left to the stream.
	PushToFollower(model.NodeID)
	PushToLeader(model.NodeID)
	// Opened says that a partition can be found from now on. It is called with no lock held, and
	// may call the partition.
	Opened(p *Partition)
	// Resigned says that this node's leadership of a partition has ended, also if a new one
	// begins: followers will not acknowledge what they were sent.
	Resigned(p *Partition)
	// Forget says that a partition is deleted.
	Forget(p *Partition)
}

// Sender says which goroutine sends something to another node.
type Sender uint8

const (
	// StreamSends wakes the stream's own goroutine.
	StreamSends Sender = iota
	// CallerSends wakes nobody: the caller pushes once it has released its lock. On an idle
	// machine that saves 40 µs of the 640 in which three nodes sync a record.
	CallerSends
)

// Due says what Next has for a follower.
type Due struct {
	// Batches is set if there are batches. Otherwise there is only a new high watermark or log
	// start, which may wait for the next batches for a while.
	Batches bool
	// Outside is set if no commit waits for the follower (replica.Outside). Every change of it is
	// reported while there are batches.
	Outside bool
}

// Controller takes a partition's ISR changes and election answers to the controller. Its methods are called with the
// partition's lock held and must not block. Delivery is not guaranteed.
type Controller interface {
	// Propose proposes another ISR.
	Propose(topic model.TopicID, partition model.Partition, change replica.Change)
	// Answer answers an election.
	Answer(topic model.TopicID, partition model.Partition, answer replica.Answer)
}

// singleNode is the Peers and the Controller of a single node, which has nothing to send: an ISR of one never changes, and
// its leader is elected without being asked.
type singleNode struct{}

func (singleNode) Send(model.NodeID, *Partition, replica.Message, Sender) {}

// SendStartOver is Send for an Agreed message that tells the follower to start over, with the producer snapshot to
// start from.
func (singleNode) SendStartOver(model.NodeID, *Partition, replica.Message, []byte) {}
func (singleNode) Wake(model.NodeID, *Partition, Due, Sender)                      {}
func (singleNode) PushToFollower(model.NodeID)                                     {}
func (singleNode) PushToLeader(model.NodeID)                                       {}
func (singleNode) Opened(*Partition)                                               {}

// Resigned says that this node's leader epoch of a partition has ended, even if it leads the next one too. Followers
// will not acknowledge what they were sent in the old epoch.
func (singleNode) Resigned(*Partition)                                    {}
func (singleNode) Forget(*Partition)                                      {}
func (singleNode) Propose(model.TopicID, model.Partition, replica.Change) {}
func (singleNode) Answer(model.TopicID, model.Partition, replica.Answer)  {}
