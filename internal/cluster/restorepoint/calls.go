package restorepoint

import (
	"context"
	"sync"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
)

// result is a node's response, or the error of the call.
type result struct {
	response
	err error
}

// callAll sends a request concurrently to each node in tasks, with that node's tasks, and waits for all results.
func (s *Service) callAll(ctx context.Context, r request, tasks map[model.NodeID][]task) map[model.NodeID]result {
	timeout := callTimeout
	if r.step == stepUpload || r.step == stepUploadKept {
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
			resp, err := s.call(ctx, node, &own)
			mu.Lock()
			defer mu.Unlock()
			results[node] = result{resp, err}
		})
	}
	calls.Wait()
	return results
}

func (s *Service) call(ctx context.Context, node model.NodeID, r *request) (response, error) {
	if node == s.Relay.Node {
		return s.serve(ctx, r)
	}
	body, err := s.Relay.Send(ctx, model.Protocol4, node, membership.KindRestorePoint, r.encode())
	if err != nil {
		return response{}, err
	}
	return decodeResponse(body, len(r.tasks))
}
