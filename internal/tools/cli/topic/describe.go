package topic

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/units"
	"github.com/chronik/chronik/internal/tools/cli"
)

// figuresWaitMax bounds the wait for offsets and sizes, so that a topic with failed brokers can be described too.
const figuresWaitMax = 2 * time.Second

// description is the output of "chronik topic describe".
type description struct {
	Topic      string               `json:"topic"`
	ID         string               `json:"id"`
	Internal   bool                 `json:"internal"`
	Partitions []describedPartition `json:"partitions"`
	Settings   []describedSetting   `json:"settings"`
	Mirror     *nodeinfo.Mirror     `json:"mirror,omitempty"`
}

// describedPartition is one partition of a description. Unknown values are -1.
type describedPartition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	LeaderEpoch int32   `json:"leader_epoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	StartOffset int64   `json:"start_offset"`
	EndOffset   int64   `json:"end_offset"`
	Bytes       int64   `json:"bytes"` // on the leader's disk
	// Remote is nil if the partition is not tiered, or that is not known.
	Remote *nodeinfo.Remote `json:"remote,omitempty"`
}

type describedSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source string `json:"source"`
}

func describeCommand(env *cli.Env) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use: "describe TOPIC", Short: "Show a topic's partitions, offsets, sizes and settings",
		Long: `Show a topic's partitions, offsets, sizes and settings. Bytes are those on the leader's disk.

For a tiered topic, a second table shows where the records are. Records below the local start are
only in the object store. Records from the remote end on are only on the disks, and wait to be
uploaded. Records between the two offsets are in both places, and count as both local and remote
bytes.`,
		Example: "  chronik topic describe orders\n  chronik topic describe orders --all --format yaml",
		Args:    cobra.ExactArgs(1), ValidArgsFunction: completeOneTopic(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, topics, err := find(cmd.Context(), env, args...)
			if err != nil {
				return err
			}
			t := topics[args[0]]
			d := description{
				Topic: t.Topic, ID: base64.RawURLEncoding.EncodeToString(t.ID[:]), Internal: t.IsInternal, Settings: []describedSetting{},
			}
			settings, unread := c.TopicSettings(cmd.Context(), t.Topic)
			for _, s := range settings {
				if all || s.Source != kmsg.ConfigSourceDefaultConfig {
					d.Settings = append(d.Settings, describedSetting{s.Key, s.MaybeValue(), s.Source.String()})
				}
			}
			var asking sync.WaitGroup
			asking.Go(func() { d.Mirror = mirrorOf(cmd.Context(), c, t.Topic) })
			d.Partitions, err = describePartitions(cmd.Context(), c, t)
			asking.Wait()
			if err = errors.Join(unread, err); err != nil {
				env.Notef("Some of it is not known: %v", err)
			}
			return env.Print(d, d.page)
		},
	}
	cmd.Flags().BoolVarP(&all, "all", "a", false, "also show settings that have their defaults")
	return cmd
}

// mirrorOf returns nil if no mirror has the topic, or that is not known.
func mirrorOf(ctx context.Context, c *client.Cluster, topic string) *nodeinfo.Mirror {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	if r := (nodeinfo.Request{Layout: true, Topic: topic}).Report(ctx, c); r != nil && r.Layout != nil && len(r.Layout.Topics) == 1 {
		return r.Layout.Topics[0].Mirror
	}
	return nil
}

// describePartitions returns all partitions, even with an error, which then says why some offsets or sizes are missing.
func describePartitions(ctx context.Context, c *client.Cluster, t kadm.TopicDetail) ([]describedPartition, error) {
	ctx, cancel := context.WithTimeout(ctx, figuresWaitMax)
	defer cancel()
	var asking errgroup.Group
	var starts, ends kadm.ListedOffsets
	asking.Go(func() (err error) { starts, err = c.ListStartOffsets(ctx, t.Topic); return err })
	asking.Go(func() (err error) { ends, err = c.ListEndOffsets(ctx, t.Topic); return err })
	dirs, set := map[int32]*kadm.DescribedLogDirs{-1: {}}, kadm.TopicDetails{t.Topic: t}.TopicsSet()
	for _, p := range t.Partitions {
		if dirs[p.Leader] == nil {
			found := new(kadm.DescribedLogDirs)
			dirs[p.Leader] = found
			asking.Go(func() (err error) { *found, err = c.DescribeBrokerLogDirs(ctx, p.Leader, set); return err })
		}
	}
	remote := remoteParts(ctx, c, t)
	err := asking.Wait()
	offset := func(listed kadm.ListedOffsets, p int32) int64 {
		if o, ok := listed.Lookup(t.Topic, p); ok && o.Err == nil {
			return o.Offset
		}
		return -1
	}
	all := []describedPartition{}
	for _, p := range t.Partitions.Sorted() {
		d := describedPartition{
			Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: append([]int32{}, p.ISR...),
			StartOffset: offset(starts, p.Partition), EndOffset: offset(ends, p.Partition), Bytes: -1,
			Remote: remote[p.Partition],
		}
		if replica, ok := dirs[p.Leader].LookupPartition(t.Topic, p.Partition); ok {
			d.Bytes = replica.Size
		}
		all = append(all, d)
	}
	return all, err
}

func (d description) page(p *cli.Page) {
	p.Field("Topic", d.Topic)
	p.Field("ID", d.ID)
	if m := d.Mirror; m != nil && m.ReadOnly {
		p.Field("Mirror", fmt.Sprintf("%s (%s, read-only); see %s", m.Name, m.Phase, printable.Command("chronik mirror status %s", m.Name)))
	} else if m != nil {
		p.Field("Mirror", fmt.Sprintf("%s (%s)", m.Name, m.Phase))
	}
	rows := p.Table("partition", "leader", "epoch", "replicas", "isr", "start", "end", "bytes")
	for _, one := range d.Partitions {
		var leader any = one.Leader
		if one.Leader < 0 {
			leader = cli.Bad("none")
		}
		rows.Row(one.Partition, leader, one.LeaderEpoch, one.Replicas, one.ISR, known(one.StartOffset), known(one.EndOffset),
			knownSize(one.Bytes))
	}
	d.tiers(p)
	if len(d.Settings) > 0 {
		rows = p.Table("setting", "value", "source")
		for _, s := range d.Settings {
			rows.Row(s.Name, units.Explain(s.Name, s.Value), s.Source)
		}
	}
}

// tiers adds a table of what is where, if the topic is tiered.
func (d description) tiers(p *cli.Page) {
	if !slices.ContainsFunc(d.Partitions, func(one describedPartition) bool { return one.Remote != nil }) {
		return
	}
	rows := p.Table("partition", "local-start", "remote-end", "local-bytes", "remote-bytes", "waiting-bytes", "waiting-since", "reason")
	for _, one := range d.Partitions {
		r := one.Remote
		if r == nil {
			rows.Row(one.Partition, nil, nil, knownSize(one.Bytes), nil, nil, nil, nil)
			continue
		}
		var end, since any
		if r.End > 0 {
			end = r.End
		}
		if r.WaitingSince > 0 {
			since = time.UnixMilli(r.WaitingSince).Format(time.RFC3339)
		}
		rows.Row(one.Partition, r.LocalStart, end, knownSize(one.Bytes), knownSize(r.Bytes), knownSize(r.WaitingBytes), since, r.Reason)
	}
	if slices.ContainsFunc(d.Partitions, func(one describedPartition) bool { return one.Remote != nil && one.Remote.Reason == noStore }) {
		p.Line("%s: the leader has no remote.storage.url, and copies nothing. See chronik cluster health.", cli.Warn(noStore))
	}
}

// knownSize is like known, for a number of bytes.
func knownSize(n int64) any {
	if n < 0 {
		return nil
	}
	return printable.Bytes(n)
}

// known returns a table cell that is empty for a negative number.
func known(n int64) any {
	if n < 0 {
		return nil
	}
	return n
}
