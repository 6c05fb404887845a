package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/model"
)

// This file does around the machine of groups what group.Coordinator and package api do.

// inform tells a machine of the node's metadata.
func (p *process) inform(s *group.Groups) *group.Groups {
	if p.c.plan.group != nil {
		p.withInputs = p.c.inputs.addTo(p.image)
		s.Observe(p.withInputs)
	}
	return s
}

// groupService serves a request that is one event of the machine, such as (*group.Groups).Sync.
func groupService[R any](event func(*group.Groups, time.Time, *coordinator.Waiter, R) coordinator.Outcome, r R) service {
	return func(dst *process, answer func(any)) {
		dst.groups.decide(func(s *group.Groups, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return event(s, now, w, r)
		}, answer)
	}
}

// consumerHeartbeat matches a regular expression whenever the machine asks for that.
func (p *process) consumerHeartbeat(h group.ConsumerHeartbeat, answer func(any)) {
	groupService((*group.Groups).ConsumerHeartbeat, h)(p, func(got any) {
		pattern, again := got.(group.Unmatched)
		if !again {
			answer(got)
			return
		}
		var err error
		if h.Match, err = group.MatchTopics(context.Background(), p.withInputs, string(pattern), func(string) bool { return true }); err != nil {
			panic(err) // members send none that is wrong
		}
		p.w.schedule(0, p, func() { p.consumerHeartbeat(h, answer) })
	})
}

// shareHeartbeat tells a member of partitions only once they have a state.
func (p *process) shareHeartbeat(client group.Client, r *kmsg.ShareGroupHeartbeatRequest, answer func(any)) {
	p.groups.decide(func(s *group.Groups, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
		return s.ShareHeartbeat(now, w, client, r)
	}, func(got any) {
		resp, ok := got.(*kmsg.ShareGroupHeartbeatResponse)
		if !ok || resp.Assignment == nil {
			answer(got)
			return
		}
		var keys []sharestate.Key
		for _, t := range resp.Assignment.TopicPartitions {
			for _, i := range t.Partitions {
				keys = append(keys, sharestate.Key{Topic: t.TopicID, Partition: model.Partition(i)})
			}
		}
		p.askShareState(func(m *sharestate.States, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Initialize(now, w, groupID, keys)
		}, func(err any) {
			if err != nil {
				got = kerr.CoordinatorNotAvailable
			}
			answer(got)
		})
	})
}

// streamsHeartbeat creates the internal topics that the machine misses.
func (p *process) streamsHeartbeat(client group.Client, r *kmsg.StreamsGroupHeartbeatRequest, answer func(any)) {
	p.groups.decide(func(s *group.Groups, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
		return s.StreamsHeartbeat(now, w, client, r)
	}, func(got any) {
		if a, ok := got.(group.StreamsAnswer); ok {
			for _, t := range a.Missing {
				p.w.schedule(0, p, func() {
					if p.c.inputs.byName(t.Topic) == nil {
						p.c.resizeInput(t.Topic, int(t.NumPartitions))
					}
				})
			}
			got = a.Response
		}
		answer(got)
	})
}

// codeIn is the error in a coordinator's answer to a member, or nil.
func codeIn(answer any) *kerr.Error {
	var code int16
	switch a := answer.(type) {
	case error:
		return coordinator.CodeOf(a)
	case *kmsg.JoinGroupResponse:
		code = a.ErrorCode
	case *kmsg.SyncGroupResponse:
		code = a.ErrorCode
	case *kmsg.HeartbeatResponse:
		code = a.ErrorCode
	case *kmsg.LeaveGroupResponse:
		code = a.ErrorCode
	case *kmsg.ConsumerGroupHeartbeatResponse:
		code = a.ErrorCode
	case *kmsg.ShareGroupHeartbeatResponse:
		code = a.ErrorCode
	case *kmsg.StreamsGroupHeartbeatResponse:
		code = a.ErrorCode
	case *kmsg.OffsetCommitResponse:
		code = a.Topics[0].Partitions[0].ErrorCode
	default:
		panic(fmt.Sprintf("sim: a member is answered with a %T", answer))
	}
	return kerr.TypedErrorForCode(code)
}
