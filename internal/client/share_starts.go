package client

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ShareStarts returns a share group's start offsets, without the partitions in which it has none. With an error they are
// incomplete. A cluster that lacks the API gives kerr.UnsupportedVersion.
func ShareStarts(ctx context.Context, c kmsg.Requestor, group string) (starts kadm.Offsets, _ error) {
	r := kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}}
	resp, err := r.RequestWith(ctx, c)
	if err != nil {
		return nil, OrUnsupported(ctx, c, r.Key(), err)
	}
	var code int16
	for _, g := range resp.Groups {
		if g.ErrorCode != kerr.GroupIDNotFound.Code {
			code = cmp.Or(code, g.ErrorCode)
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				code = cmp.Or(code, p.ErrorCode)
				if p.ErrorCode == 0 && p.StartOffset >= 0 {
					starts.AddOffset(t.Topic, p.Partition, p.StartOffset, -1)
				}
			}
		}
	}
	return starts, kerr.ErrorForCode(code)
}

// SetShareStarts sets start offsets of a share group, which must have no members. A cluster that lacks the API gives
// kerr.UnsupportedVersion.
func SetShareStarts(ctx context.Context, c kmsg.Requestor, group string, starts kadm.Offsets) error {
	r := kmsg.AlterShareGroupOffsetsRequest{GroupID: group}
	for topic, partitions := range starts {
		t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
		for index, o := range partitions {
			t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: index, StartOffset: o.At})
		}
		r.Topics = append(r.Topics, t)
	}
	resp, err := r.RequestWith(ctx, c)
	if err != nil {
		return OrUnsupported(ctx, c, r.Key(), err)
	}
	err = ResponseError(resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, ResponseError(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}
