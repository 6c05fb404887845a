package rebalance

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/platform/printable"
)

// propose asks for the cluster's state, and plans the moves.
func (o *session) propose(ctx context.Context) (*state, *balance.Plan, error) {
	s, err := o.gather(ctx)
	if err != nil {
		return nil, nil, err
	}
	propose := balance.Propose
	if o.OnlyEmpty {
		propose = balance.Vacate
	} else if o.Resize {
		propose = balance.Resize
	}
	plan := propose(&s.cluster, balance.DefaultOptions())
	if o.Resize && len(plan.Remarks) > 0 {
		return nil, nil, fmt.Errorf("%s; nothing is changed", plan.Remarks[0])
	}
	if len(o.Empty) > 0 {
		s.noteLostRacks(plan.Moves)
	}
	plan.Remarks = slices.Concat(s.remarks, plan.Remarks)
	return s, &plan, nil
}

// noteLostRacks adds a remark about the moves that leave a partition in fewer racks. Only emptying a broker does that.
func (s *state) noteLostRacks(moves []balance.Move) {
	spread := func(replicas []model.NodeID) int {
		racks := make(map[string]bool)
		for _, id := range replicas {
			racks[s.racks[id]] = true
		}
		delete(racks, "") // none, or that of a broker that is down
		return len(racks)
	}
	narrower := 0
	for i := range moves {
		if spread(moves[i].To) < spread(moves[i].From) {
			narrower++
		}
	}
	if narrower > 0 {
		s.remarks = append(s.remarks, fmt.Sprintf("%d partitions will be in fewer racks than now, and so survive the loss of a rack "+
			"less well; to avoid that, first add a broker to the rack of the one that is emptied", narrower))
	}
}

// UnevenBytes returns a note if a balance leaves the stored bytes uneven because the differences are too small to count, or else "".
func (o Options) UnevenBytes(p *balance.Plan) string {
	if o.OnlyEmpty || o.Resize {
		return ""
	}
	holders := slices.DeleteFunc(slices.Clone(p.After), func(x balance.Share) bool { return x.Replicas == 0 })
	var average, farthest float64
	for _, x := range holders {
		average += float64(x.Bytes) / float64(len(holders))
	}
	for _, x := range holders {
		farthest = max(farthest, math.Abs(float64(x.Bytes)-average))
	}
	limits := balance.DefaultOptions()
	if excess := farthest - limits.Tolerance*average; excess <= 0 || excess > float64(limits.BytesSlack) {
		return ""
	}
	return fmt.Sprintf("stored bytes stay uneven: they count only if a node is off the average by more than %.0f%% plus %s, "+
		"and until then the plan prefers small replicas", limits.Tolerance*100, printable.Bytes(limits.BytesSlack))
}

// CheckEmptied fails if a plan leaves replicas on a broker.
func CheckEmptied(p *balance.Plan, id int32) error {
	if slices.ContainsFunc(p.After, func(x balance.Share) bool { return x.Broker == model.NodeID(id) && x.Replicas > 0 }) {
		return errors.New(strings.Join(p.Remarks, "; "))
	}
	return nil
}
