package mirrorjob

// FenceKind is the Kind of a Condition about a fence that keeps a topic's owner from taking writes, and of an exception
// about a fence that cannot be lifted.
const FenceKind = "fence"

// Unfence lifts fences at the source.
type Unfence struct {
	// Topics names the topics. If it is empty, all fences are lifted.
	Topics []string `json:"topics,omitempty"`
	// Accept must cover each topic that is writable here, since both sides then take its writes.
	Accept Consent `json:"accept,omitempty"`
	DryRun bool    `json:"dry_run,omitempty"`
}

// UnfenceResult lists the fences that are lifted, or would be.
type UnfenceResult struct {
	Lifted     []Fence   `json:"lifted"`
	Exceptions []LeftOut `json:"exceptions,omitempty"`
}

// TopicsOf returns the topics of fences.
func TopicsOf(fences []Fence) (topics []string) {
	for _, f := range fences {
		topics = append(topics, f.Topic)
	}
	return topics
}
