package reverse

import (
	"context"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// planSchemas adds to the plan which schemas do not go back. A chronik old side copies the others by its mirror.
func (r *Reversal) planSchemas(ctx context.Context) {
	leaveOut := func(name, reason string) {
		r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{Kind: "schema", Name: name, Reason: reason})
	}
	ours, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.promoted)})
	switch {
	case err != nil || ours.Versions() == 0 || r.status.Spec.NoSchemas: // for a warning only
		return
	case r.Plan.Copy != nil:
		leaveOut("all", "those that were registered here since the promotion are not in the old registry. Keep the clients' "+
			"schema.registry.url at this cluster, or register them there with their ids, in the mode IMPORT")
		return
	}
	if theirs, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.old)}); err == nil {
		for _, p := range schemacopy.Compare(ours.Entries, theirs.Entries, schemacopy.Import).Conflicts() {
			leaveOut(p.Key.String(), "on the old side "+p.Reason+"; no schema goes back until you delete that one there permanently")
		}
	}
}
