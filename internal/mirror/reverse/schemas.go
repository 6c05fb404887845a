package reverse

import (
	"context"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// planSchemas adds warnings to the plan about schemas that will not reach the old side. A copy to Kafka includes no
// schemas. An old side that becomes a mirror copies them all, unless its own schemas conflict.
func (r *Reversal) planSchemas(ctx context.Context) {
	leaveOut := func(name, reason string) {
		r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{Kind: "schema", Name: name, Reason: reason})
	}
	promoted, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.promoted)})
	switch {
	case err != nil || promoted.Versions() == 0 || r.status.Spec.NoSchemas: // an error only costs the warnings
		return
	case r.Plan.Copy != nil:
		leaveOut("all", "schemas registered here since the promotion are not in the old registry. Keep the clients' "+
			"schema.registry.url at this cluster, or register them there with their ids, in the mode IMPORT")
		return
	}
	if old, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.old)}); err == nil {
		for _, p := range schemacopy.Compare(promoted.Entries, old.Entries, schemacopy.Import).Conflicts() {
			leaveOut(p.Key.String(), "on the old side "+p.Reason+
				"; no schema is copied until you permanently delete the conflicting schema there")
		}
	}
}
