package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// KeptTopics asks one node for the deleted topics that its cluster still has, the oldest first.
func KeptTopics(ctx context.Context, node kmsg.Requestor) (kept []model.KeptTopic, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	req.UnknownTags.Set(model.KeptTopicsTag, nil)
	resp, err := req.RequestWith(ctx, node)
	if err != nil {
		return nil, err
	}
	err = errors.New("this cluster does not keep deleted topics: that needs chronik 0.3 or later")
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == model.KeptTopicsTag {
			err = json.Unmarshal(value, &kept)
		}
	})
	return kept, err
}

// Undelete brings a deleted topic back. Its leaders may not be elected yet when it returns.
func Undelete(ctx context.Context, cluster kmsg.Requestor, name, id string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: name, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: model.UndeleteSetting, Value: &id}},
	}}
	resp, err := req.RequestWith(ctx, cluster)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return fmt.Errorf("the answer is about %d topics", len(resp.Topics))
	}
	answer := &resp.Topics[0]
	if answer.ErrorMessage == nil {
		return kerr.ErrorForCode(answer.ErrorCode)
	}
	return Explain(kerr.ErrorForCode(answer.ErrorCode), *answer.ErrorMessage)
}
