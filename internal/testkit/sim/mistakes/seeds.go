package mistakes

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// SeedsFile has a line such as "vote-not-synced 17" for each mistake that a seed has found. A search begins with that seed. If the seed
// misses, because the code has changed since, the search only takes longer.
//
// For a mistake of the model test, whose seeds take seconds each, the line may name a saved scenario instead: "tombstones-missed tombstone-missed".
const SeedsFile = "internal/testkit/sim/mistakes/seeds.txt"

// Hint is where the search for a mistake begins: a seed, a scenario of the model test, or neither.
type Hint struct {
	Seed     uint64
	Scenario string
}

// Seeds is the content of SeedsFile. It is safe for concurrent use.
type Seeds struct {
	path string

	mu     sync.Mutex
	byName map[string]string
}

// Seeds reads SeedsFile.
func (b *Build) Seeds() (*Seeds, error) { return readSeeds(filepath.Join(b.root, SeedsFile)) }

func readSeeds(path string) (*Seeds, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	s := &Seeds{path: path, byName: map[string]string{}}
	for line := range strings.Lines(string(text)) {
		var name, seed string
		if _, err := fmt.Sscan(line, &name, &seed); err != nil {
			return nil, fmt.Errorf("%s: the line %q is not a name and a seed; delete it", path, strings.TrimSpace(line))
		}
		s.byName[name] = seed
	}
	return s, nil
}

// Of returns what has last found a mistake.
func (s *Seeds) Of(mistake string) Hint {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seed, err := strconv.ParseUint(s.byName[mistake], 10, 64); err == nil {
		return Hint{Seed: seed}
	}
	return Hint{Scenario: s.byName[mistake]}
}

// Store writes the file with a mistake's new seed, and without the mistakes that the table lacks.
func (s *Seeds) Store(mistake string, seed uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[mistake] = fmt.Sprint(seed)
	var text []byte
	for _, m := range Table() {
		if seed := s.byName[m.Name]; seed != "" {
			text = fmt.Appendln(text, m.Name, seed)
		}
	}
	return os.WriteFile(s.path, text, 0o644)
}
