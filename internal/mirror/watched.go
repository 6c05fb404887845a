package mirror

import "github.com/chronik/chronik/internal/kafka/extension/mirrorjob"

// Watched returns the brief status of all mirrors on the active controller, and nothing on other nodes.
func (s *Service) Watched() (all []mirrorjob.MirrorStatus) {
	s.mu.Lock()
	t := s.current
	s.mu.Unlock()
	if t == nil {
		return nil
	}
	image := s.Image()
	for _, m := range image.Mirrors.All() {
		all = append(all, s.stateOf(t, m.Name).status(image, m, nil))
	}
	return all
}
