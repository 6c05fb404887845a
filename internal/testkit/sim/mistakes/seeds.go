package mistakes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// SeedsFile has a line such as "vote-not-synced 17" for each mistake that a seed has found. A search begins with that seed. If the seed
// misses, because the code has changed since, the search only takes longer.
const SeedsFile = "internal/testkit/sim/mistakes/seeds.txt"

// Seeds is the content of SeedsFile. It is safe for concurrent use.
type Seeds struct {
	path string

	mu     sync.Mutex
	byName map[string]uint64
}

// Seeds reads SeedsFile.
func (b *Build) Seeds() (*Seeds, error) { return readSeeds(filepath.Join(b.root, SeedsFile)) }

func readSeeds(path string) (*Seeds, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	s := &Seeds{path: path, byName: map[string]uint64{}}
	for line := range strings.Lines(string(text)) {
		var name string
		var seed uint64
		if _, err := fmt.Sscan(line, &name, &seed); err != nil {
			return nil, fmt.Errorf("%s: the line %q is not a name and a seed; delete it", path, strings.TrimSpace(line))
		}
		s.byName[name] = seed
	}
	return s, nil
}

// Of returns the seed that has last found a mistake, or 0.
func (s *Seeds) Of(mistake string) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byName[mistake]
}

// Store writes the file with a mistake's new seed, and without the mistakes that the table lacks.
func (s *Seeds) Store(mistake string, seed uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[mistake] = seed
	var text []byte
	for _, m := range Table() {
		if seed := s.byName[m.Name]; seed != 0 {
			text = fmt.Appendln(text, m.Name, seed)
		}
	}
	return os.WriteFile(s.path, text, 0o644)
}
