package reverse

import (
	"context"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// planSchemas adds an exception to the plan for each schema that keeps the old side's mirror from copying the registry.
func (r *Reversal) planSchemas(ctx context.Context) {
	if r.Plan.Follow == nil || r.Plan.Follow.spec.NoSchemas {
		return
	}
	leaveOut := func(name, reason string) {
		r.Plan.LeftOut = append(r.Plan.LeftOut, mirrorjob.LeftOut{Kind: "schema", Name: name, Reason: reason})
	}
	promoted, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.promoted)})
	if err != nil || promoted.Versions() == 0 { // an error only costs the warnings
		return
	}
	if old, err := schemacopy.Read(ctx, schemacopy.From{Registry: schemacopy.OfCluster(r.old)}); err == nil {
		for _, p := range schemacopy.Compare(promoted.Entries, old.Entries, schemacopy.Import).Conflicts() {
			leaveOut(p.Key.String(), "on the old side "+p.Reason+
				"; no schema is copied until you permanently delete the conflicting schema there")
		}
	}
}
