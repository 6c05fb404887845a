package mirror

import "github.com/chronik/chronik/internal/kafka/extension/mirrorjob"

// Statuses returns the status of all mirrors for the node's metrics. It sends no requests, so offsets and lags are
// unknown. It returns nil unless this node is the active controller.
func (s *Service) Statuses() (all []mirrorjob.MirrorStatus) {
	t := s.currentTerm()
	if t == nil {
		return nil
	}
	image := s.Image()
	for _, m := range image.Mirrors.All() {
		all = append(all, s.stateOf(t, m.Name).status(image, m, nil))
	}
	return all
}
