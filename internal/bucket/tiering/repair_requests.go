package tiering

import (
	"context"
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
)

// RepairRequest asks a leader to check offsets of a partition. It is the JSON body of membership.KindRepair. The zero value
// stands for KnownDamage.
type RepairRequest struct {
	Topic     model.TopicID   `json:"topic,omitzero"`
	Partition model.Partition `json:"partition"`
	Ranges    []Range         `json:"ranges,omitempty"`
	// AcceptLoss gives up the lost records within Ranges. Only then does the response wait for the work.
	AcceptLoss bool `json:"accept_loss,omitempty"`
}

// ErrOtherLoss refuses to accept a loss.
var ErrOtherLoss = errors.New("more is lost than was accepted; run the command again, with --read-all")

// knownDamageMax limits the ranges in a repairResponse, approximately.
const knownDamageMax = 1000

type repairResponse struct {
	Known     []RepairRequest `json:"known,omitempty"`
	OtherLoss bool            `json:"other_loss,omitempty"`
}

// RequestRepair sends a request to a partition's leader, which may be this node.
func (c *Copier) RequestRepair(ctx context.Context, leader model.NodeID, r RepairRequest) error {
	response, err := c.repairCall().Send(ctx, leader, r)
	if response.OtherLoss {
		return ErrOtherLoss
	}
	return err
}

// KnownDamage returns the offsets that a node knows to be damaged, and has the node check them again.
func (c *Copier) KnownDamage(ctx context.Context, node model.NodeID) ([]RepairRequest, error) {
	response, err := c.repairCall().Send(ctx, node, RepairRequest{})
	return response.Known, err
}

func (c *Copier) repairCall() relay.Call[RepairRequest, repairResponse] {
	return relay.Call[RepairRequest, repairResponse]{
		Relay: c.options.Relay, Kind: membership.KindRepair,
		Format: relay.JSON[RepairRequest, repairResponse](), Serve: c.serveRepair,
	}
}

// HandleRepair serves membership.KindRepair. c is nil on a node without an object store.
func (c *Copier) HandleRepair(ctx context.Context, body []byte) ([]byte, error) {
	if c == nil {
		return nil, errors.New("the partition's leader has no remote.storage.url")
	}
	return c.repairCall().Handle(ctx, body)
}

func (c *Copier) serveRepair(ctx context.Context, r RepairRequest) (response repairResponse, err error) {
	switch l := c.leadershipOf(c.options.Partitions.Find(r.Topic, r.Partition)); {
	case len(r.Ranges) == 0:
		response.Known = c.recheckDamage()
	case l == nil || !l.partition.State().Leading:
		err = partition.ErrNotLeader
	case r.AcceptLoss:
		if err = c.acceptLoss(ctx, l, union(r.Ranges)); errors.Is(err, ErrOtherLoss) {
			return repairResponse{OtherLoss: true}, nil
		}
	default:
		c.suspect(l.partition, r.Ranges...)
	}
	return response, err
}

// recheckDamage returns the known damage, and has it checked again, since objects may have come back.
func (c *Copier) recheckDamage() (known []RepairRequest) {
	count := 0
	for _, l := range c.leaderships() {
		p, ranges := l.partition, union(RangesOf(l.knownDamage()...))
		if len(ranges) == 0 {
			continue
		}
		c.suspect(p)
		if count < knownDamageMax {
			known = append(known, RepairRequest{Topic: p.TopicID(), Partition: p.Name().Partition, Ranges: ranges})
			count += len(ranges)
		}
	}
	return known
}

// tellLeader passes a follower's suspicion on. If that fails, the next failed read raises it again.
func (c *Copier) tellLeader(ctx context.Context, p *partition.Partition, ranges []Range) {
	ctx, cancel := context.WithTimeout(ctx, controllerTimeout)
	defer cancel()
	r := RepairRequest{Topic: p.TopicID(), Partition: p.Name().Partition, Ranges: ranges}
	_ = c.RequestRepair(ctx, relay.TargetIn(c.image.Load(), r.Topic, r.Partition).Leader, r)
}

// acceptLoss gives up the offsets within some ranges that are still lost after a repair. It changes nothing if other
// offsets of the same or the neighbouring objects are lost too.
func (c *Copier) acceptLoss(ctx context.Context, l *leadership, accepted []Range) error {
	if err := l.editing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.editing.Release(1)
	found, err := c.examineAndMend(ctx, l, union(accepted, RangesOf(l.knownDamage()...)))
	lost := slices.DeleteFunc(slices.Clone(found), func(d tier.Damage) bool {
		return !slices.ContainsFunc(accepted, func(r Range) bool { return max(r.From, d.Start) < min(r.End, d.End) })
	})
	if err != nil || len(lost) == 0 {
		return err
	}
	for _, d := range lost {
		if !slices.ContainsFunc(accepted, func(r Range) bool { return r.From <= d.Start && d.End <= r.End }) {
			return ErrOtherLoss
		}
	}
	if err := c.options.Folder.ConfirmAll(ctx); err != nil {
		return err
	}
	err = c.editDamaged(ctx, l, lost, func(log *model.RemoteLog, name tier.Name, r tier.Repair) (*tier.Edit, error) {
		edit, err := c.options.Bucket.Edit(ctx, log, name)
		if err == nil {
			err = edit.GiveUp(ctx, log, r)
		}
		if tier.ProblemOf(err) != "" {
			err = ErrOtherLoss
		}
		return edit, err
	})
	if err != nil {
		return err
	}
	for _, r := range union(RangesOf(lost...)) {
		c.options.Logger.Warn("Lost records were given up on request; consumers pass over their offsets", "partition", l.partition.Name(),
			"first_offset", r.From, "last_offset", r.End-1)
	}
	_, err = c.examine(ctx, l, RangesOf(found...))
	return err
}
