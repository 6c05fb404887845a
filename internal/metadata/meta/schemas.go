package meta

// SchemasTopic holds the state of the Schema Registry, in one compacted partition.
const SchemasTopic = "__schemas"

// HoldsSchemas reports whether a topic is the registry's, and not a user's earlier one of that name.
func (t *Topic) HoldsSchemas() bool { return t.Internal && t.Name == SchemasTopic }
