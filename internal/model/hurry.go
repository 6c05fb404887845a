package model

// HurryTag is a tagged field of Fetch, which other brokers ignore. It says that a person waits for
// a short read, so records from the disk are read and sent without pauses (docs/adr/0021).
const HurryTag = 10_021
