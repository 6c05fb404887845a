package restorepoint

import (
	"context"
	"sync"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
)

// result is a node's answer, or why there is none.
type result struct {
	answer
	err error
}

// callAll sends a request to several nodes at once, each with its own tasks, and waits for all.
func (s *Service) callAll(ctx context.Context, r request, tasks map[model.NodeID][]task) map[model.NodeID]result {
	timeout := callTimeout
	if r.step == stepUpload {
		timeout += uploadTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	results := make(map[model.NodeID]result, len(tasks))
	for node := range tasks {
		own := r
		own.tasks = tasks[node]
		calls.Go(func() {
			a, err := s.call(ctx, node, &own)
			mu.Lock()
			defer mu.Unlock()
			results[node] = result{a, err}
		})
	}
	calls.Wait()
	return results
}

func (s *Service) call(ctx context.Context, node model.NodeID, r *request) (answer, error) {
	if node == s.Relay.Node {
		return s.serve(ctx, r)
	}
	body, err := s.Relay.Send(ctx, model.Protocol4, node, membership.KindRestorePoint, r.encode())
	if err != nil {
		return answer{}, err
	}
	return decodeAnswer(body, len(r.tasks))
}
