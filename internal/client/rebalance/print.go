package rebalance

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/platform/printable"
)

// printf prints to Out. It ignores write errors, which must not stop the reassignments.
func (o *session) printf(format string, args ...any) {
	fmt.Fprintf(o.Out, format, args...) //nolint:errcheck // see above
}

// printShares prints what each broker has, or will have.
func (o *session) printShares(heading string, s *state, shares []balance.Share) {
	o.printf("%s\n", heading)
	t := tabwriter.NewWriter(o.Out, 0, 8, 2, ' ', tabwriter.AlignRight)
	written := ""
	if o.Sample > 0 {
		written = "\twritten"
	}
	fmt.Fprintf(t, "broker\track\treplicas\tpreferred leader\tstored%s\t\n", written) //nolint:errcheck // as printf
	for _, x := range shares {
		rack, up := s.racks[x.Broker]
		switch {
		case !up:
			rack = "(down)"
		case rack == "":
			rack = "-"
		}
		if o.Sample > 0 {
			written = "\t" + printable.Bytes(x.In) + "/s"
		}
		stored := printable.Bytes(x.Bytes)
		fmt.Fprintf(t, "%d\t%s\t%d\t%d\t%s%s\t\n", x.Broker, rack, x.Replicas, x.Leaders, stored, written) //nolint:errcheck // as printf
	}
	t.Flush() //nolint:errcheck // as printf
}

// printPlan prints the current load, the planned moves with their reasons, and the resulting load.
func (o *session) printPlan(s *state, plan *balance.Plan) {
	if o.Resize && len(plan.Moves) == 0 {
		o.printf("Every partition has a replication factor of %d already.\n", o.ReplicationFactor)
		return
	}
	o.printShortages(s.short)
	o.printShares("Now:", s, plan.Before)
	if o.Sample > 0 {
		o.printf("Written is the produce throughput, sampled for %s; consumer throughput is not known, and is ignored.\n", o.Sample)
	}
	for _, r := range plan.Remarks {
		o.printf("Note: %s.\n", r)
	}
	if note := o.UnevenBytes(plan); note != "" {
		o.printf("Note: %s.\n", note)
	}
	if len(plan.Moves) == 0 {
		o.printf("\nNothing is to be done: all is within %.0f%% of even, or cannot be nearer to it.\n",
			balance.DefaultOptions().Tolerance*100)
		return
	}
	o.printf("\n%d partitions are to change, %s to be copied:\n", len(plan.Moves), printable.Bytes(plan.Bytes()))
	t := tabwriter.NewWriter(o.Out, 0, 8, 2, ' ', 0)
	for i := range plan.Moves {
		m := &plan.Moves[i]
		change, copied := nodes(m.From)+" -> "+nodes(m.To), "no copy"
		if len(m.Targets()) > 0 {
			copied = printable.Bytes(m.Bytes)
		}
		fmt.Fprintf(t, "  %s\t%s\t%s\t%s\n", m.Partition, change, copied, m.Reason) //nolint:errcheck // as printf
	}
	t.Flush() //nolint:errcheck // as printf
	o.printShares("\nThen:", s, plan.After)
}

func nodes(ids []model.NodeID) string {
	var words []string
	for _, n := range ids {
		words = append(words, fmt.Sprint(n))
	}
	return strings.Join(words, ",")
}
