package sweep

import (
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// Role is the part that the damaged node plays for all partitions.
type Role string

// The roles.
const (
	Leader   Role = "leader"
	Follower Role = "follower"
	Single   Role = "single"
)

// Setting is how a node comes to be down.
type Setting struct {
	Role      Role
	PowerLoss bool
	// All is set if the other nodes go down too.
	All bool
}

// Settings returns all settings.
func Settings() (all []Setting) {
	for _, powerLoss := range []bool{false, true} {
		all = append(all, Setting{Single, powerLoss, true})
		for _, role := range []Role{Leader, Follower} {
			all = append(all, Setting{role, powerLoss, false}, Setting{role, powerLoss, true})
		}
	}
	return all
}

func (s Setting) String() string {
	stop, down := map[bool]string{false: "clean", true: "power"}, map[bool]string{false: "one", true: "all"}
	return fmt.Sprintf("%s,%s,%s", s.Role, stop[s.PowerLoss], down[s.All])
}

// victim returns the id of the node that is damaged. Node 1 leads.
func (s Setting) victim() int {
	if s.Role == Follower {
		return 2
	}
	return 1
}

// Case is one damage in one setting.
type Case struct {
	Setting
	Target string
	Damage Damage
}

func (c Case) String() string { return fmt.Sprintf("%s,%s,%s", c.Setting, c.Damage, c.Target) }

// SeedOf returns a number that depends on the case and on the sweep's seed.
func SeedOf(c fmt.Stringer, sweep uint64) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, sweep, c) // a hash takes all
	return h.Sum64() >> 8
}

// Past is a cluster with a history, from which every case goes on. Its disks never change.
type Past struct {
	// crashed has the disks as a crash would have left them, and stopped after the clean stop that followed.
	crashed, stopped []*vfs.Mem
	history          *history
}

// NewPast founds a cluster and writes to it. Like all that runs nodes, it needs a synctest bubble of its own.
func NewPast(nodes int, log io.Writer) (*Past, error) {
	past := &Past{history: &history{producerID: -1}}
	for range nodes {
		past.stopped = append(past.stopped, vfs.NewMem())
	}
	c := newCluster(past.stopped, log)
	defer c.end()
	h := past.history
	err := inOrder(
		func() error { return c.start(c.ids()...) }, c.awaitInSync,
		func() error { return createTopics(c) },
		func() error { return h.writeRound(c) },
		func() error { return h.deleteFirst(c) },
		func() error { return h.writeRound(c) }, c.awaitInSync,
	)
	if err != nil {
		return nil, err
	}
	for _, disk := range c.disks {
		past.crashed = append(past.crashed, disk.Clone())
	}
	past.stopped = c.disks
	return past, c.stop(c.ids()...)
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// trial is a cluster that goes on from a past.
type trial struct {
	*cluster
	history *history
	setting Setting
	past    *Past
}

func (p *Past) newTrial(s Setting, log io.Writer) *trial {
	time.Sleep(time.Hour) // each bubble's clock begins at the same time
	return &trial{cluster: newCluster(p.stopped, log), history: p.history.clone(), setting: s, past: p}
}

func (t *trial) down() []int {
	if t.setting.All {
		return t.ids()
	}
	return []int{t.setting.victim()}
}

func (t *trial) writeRound() error { return t.history.writeRound(t.cluster) }
func (t *trial) verify() error     { return t.history.verify(t.cluster) }

// writeAndStop makes the disks newer than the past, and takes nodes down as the setting says.
func (t *trial) writeAndStop(seed uint64) error {
	err := inOrder(
		func() error { return t.start(t.ids()...) }, t.awaitInSync,
		func() error { return t.lead(1) },
		func() error { return t.history.deleteFirst(t.cluster) }, t.writeRound,
	)
	switch {
	case err != nil:
		return fmt.Errorf("before the damage: %w", err)
	case t.setting.PowerLoss:
		return t.cutPower(seed, t.down()...)
	}
	return t.stop(t.down()...)
}

// disksFor returns the victim's disk, the older one from which a damage copies, and the files that it can be applied to.
func (t *trial) disksFor(d Damage) (disk, older *vfs.Mem, targets map[string]file) {
	victim := t.setting.victim() - 1
	disk, older = t.disks[victim], t.past.stopped[victim].Clone()
	switch d {
	case Stale:
		older = t.past.crashed[victim].Clone()
		targets = listTargets(older)
	case Outdated:
		targets = listTargets(older)
	case Missing, Empty, Shortened, Flipped:
		targets = listTargets(disk)
	}
	maps.DeleteFunc(targets, func(_ string, f file) bool { return !d.changes(disk, older, f) })
	return disk, older, targets
}

// Cases lists the cases of a setting.
func (p *Past) Cases(s Setting, log io.Writer) (cases []Case, err error) {
	t := p.newTrial(s, log)
	defer t.end()
	if err := t.writeAndStop(0); err != nil {
		return nil, err
	}
	for _, d := range []Damage{Missing, Empty, Shortened, Flipped, Outdated, Stale} {
		_, _, targets := t.disksFor(d)
		for _, target := range slices.Sorted(maps.Keys(targets)) {
			if s.Role != Single || target != wholeDisk { // nothing is left that could tell
				cases = append(cases, Case{s, target, d})
			}
		}
	}
	return cases, nil
}

// ErrNoTarget reports that a case's target does not exist this time. A power loss may take a file, and compaction may merge some.
var ErrNoTarget = errors.New("the target does not exist in this run")

// Run runs a case, and returns what has gone wrong.
func (p *Past) Run(c Case, seed uint64, log io.Writer) error {
	t := p.newTrial(c.Setting, log)
	defer t.end()
	t.emptied = c.Target == wholeDisk && (c.Damage == Missing || c.Damage == Empty)
	if err := t.writeAndStop(seed); err != nil {
		return err
	}
	disk, older, targets := t.disksFor(c.Damage)
	f, ok := targets[c.Target]
	if !ok {
		return ErrNoTarget
	}
	_, _ = fmt.Fprintf(log, "DAMAGE: %s is %s\n", f.path, c.Damage) // the log only explains a failure
	if err := errors.Join(c.Damage.apply(disk, older, f, seed), t.start(t.down()...)); err != nil {
		return err
	}
	if c.Role == Single {
		return t.checkSingle(c)
	}
	return t.checkReplicated()
}

// checkReplicated demands that three nodes lose nothing and need no help. The damaged node and a healthy one then lead in
// turn, so that their own files are read.
func (t *trial) checkReplicated() error {
	return inOrder(
		t.awaitInSync, t.verify, t.awaitInSync,
		func() error { return t.lead(t.setting.victim()) }, t.verify, t.writeRound, t.awaitInSync,
		func() error { return t.lead(3) }, t.verify, t.awaitInSync,
	)
}
