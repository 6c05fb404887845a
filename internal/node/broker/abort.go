package broker

// Abort makes Run return an error soon, as after a failed disk: the node hands nothing over, and its stop is not clean.
func (b *Broker) Abort(reason error) {
	b.observability.aborted.Store(true)
	b.fail(reason)
}
