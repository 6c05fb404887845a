package transaction

// producersMin is how many producers Connections remembers at least. A producer is forgotten only
// after that many others have come since its last request.
const producersMin = 1 << 16

// Connections has the newest connection by which each Plain producer has sent offsets to a node.
// Its TxnOffsetCommit names no transaction, so a delayed one would join the next, and set the group
// back. But a client asks again by a new connection.
//
// It belongs to the node's process, as connections do, and outlives a coordinator. The zero value
// is ready. It is not safe for concurrent use.
type Connections struct {
	recent, older map[Producer]int64
}

// Use notes a request, and returns ErrOvertaken if the producer has used a newer connection.
func (c *Connections) Use(p Producer, connection int64) error {
	if connection < max(c.recent[p], c.older[p]) {
		return ErrOvertaken
	}
	if c.recent == nil || len(c.recent) >= producersMin {
		c.recent, c.older = make(map[Producer]int64), c.recent
	}
	c.recent[p] = connection
	return nil
}
