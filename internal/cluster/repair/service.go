package repair

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
)

const (
	// The pause after an attempt doubles from pauseMin to pauseMax. It is at least pauseFactor times as long as the attempt was busy, so
	// that a segment which cannot be repaired does not take the disk.
	pauseMin, pauseMax = 250 * time.Millisecond, 10 * time.Second
	pauseFactor        = 4
)

// Service repairs the logs of one node, and serves the repairs of others. Its methods may be called concurrently.
type Service struct {
	relay  *relay.Relay
	disks  []*storage.Disk
	logger *slog.Logger

	mu       sync.Mutex
	outcomes map[jobKey]outcome // of the last attempts
}

// New returns a service for the partitions of a relay, which are on these disks.
func New(r *relay.Relay, disks []*storage.Disk, logger *slog.Logger) *Service {
	return &Service{relay: r, disks: disks, logger: logger, outcomes: make(map[jobKey]outcome)}
}

// jobKey names a damaged segment by its base, or lost offsets by the first of them.
type jobKey struct {
	log  *storage.Log
	from model.Offset
	lost bool
}

// outcome says why an attempt has not ended a job.
type outcome struct {
	blocked decision
	err     error
}

// job is a damaged segment, or lost offsets, from when they are found until they are gone. The goroutine of its disk owns it.
type job struct {
	log     *storage.Log
	replica partition.Repairable
	logger  *slog.Logger
	offsets storage.Range
	cause   *storage.CorruptError // nil for lost offsets

	found, due time.Time
	pause      time.Duration
	outcome
	// failsAgain is set if the replacement was damaged as soon as it was written. Another one would only fill the disk.
	failsAgain bool
}

// Run repairs segments until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var running sync.WaitGroup
	for _, d := range s.disks {
		running.Go(func() { s.serveDisk(ctx, d) })
	}
	running.Wait()
	return nil
}

func (s *Service) serveDisk(ctx context.Context, d *storage.Disk) {
	jobs := make(map[jobKey]*job)
	for ctx.Err() == nil {
		var timer <-chan time.Time
		complete := s.updateJobs(jobs, d)
		due, wait := dueJobs(jobs, time.Now())
		switch {
		case len(due) > 0:
			for _, key := range due {
				s.try(ctx, key, jobs[key])
			}
			continue
		case !complete:
			timer = time.After(pauseMin)
		case len(jobs) > 0:
			timer = time.After(wait)
		}
		select {
		case <-d.DamageFound():
		case <-timer:
		case <-ctx.Done():
		}
	}
}

// dueJobs returns the jobs that are due, and how long the others can wait. Earlier segments go first, since a repair may need the
// producers from them.
func dueJobs(jobs map[jobKey]*job, now time.Time) (due []jobKey, wait time.Duration) {
	wait = pauseMax
	for key, j := range jobs {
		if j.due.After(now) {
			wait = min(wait, j.due.Sub(now))
		} else {
			due = append(due, key)
		}
	}
	slices.SortFunc(due, func(a, b jobKey) int { return cmp.Compare(a.from, b.from) })
	return due, wait
}

// updateJobs makes the jobs match what a disk's logs have noted. It reports false if a log's partition is not in service yet.
func (s *Service) updateJobs(jobs map[jobKey]*job, d *storage.Disk) (complete bool) {
	now, current := time.Now(), make(map[jobKey]bool)
	complete = true
	for _, log := range d.DamagedLogs() {
		replica, ok := s.replicaOf(log)
		if !ok {
			complete = false
			continue
		}
		for key, found := range problemsOf(log) {
			if jobs[key] == nil {
				jobs[key] = &job{log: log, replica: replica, logger: s.logger, cause: found.Cause, found: now, due: now}
				s.announce(log, found)
			}
			current[key], jobs[key].offsets = true, found.Range
		}
	}
	for key := range jobs {
		if !current[key] {
			s.end(key, jobs)
		}
	}
	return complete
}

// problemsOf returns a log's damaged segments, and without a cause its lost offsets.
func problemsOf(log *storage.Log) map[jobKey]storage.Damage {
	all := make(map[jobKey]storage.Damage)
	for _, d := range log.Damage() {
		all[jobKey{log: log, from: d.From}] = d
	}
	for _, r := range log.Lost() {
		all[jobKey{log: log, from: r.From, lost: true}] = storage.Damage{Range: r}
	}
	return all
}

func (s *Service) replicaOf(log *storage.Log) (partition.Repairable, bool) {
	replica := partition.Repairable{Partition: s.relay.Partitions.Get(log.TopicPartition())}
	return replica, replica.Partition != nil && replica.Log() == log
}

func (s *Service) announce(log *storage.Log, found storage.Damage) {
	if found.Cause == nil {
		s.logger.Error("Records are lost: no replica has them", "partition", log.TopicPartition(), "offsets", describe(found.Range))
		return
	}
	s.logger.Error("A replica lacks records of a damaged segment; it is repaired if another replica has them",
		"partition", log.TopicPartition(), "error", found.Cause)
}

// end forgets a job whose damage is gone, for whatever reason.
func (s *Service) end(key jobKey, jobs map[jobKey]*job) {
	if j := jobs[key]; !key.lost {
		j.replica.Repaired(j.cause)
	}
	delete(jobs, key)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.outcomes, key)
}

// try makes one attempt, and schedules the next.
func (s *Service) try(ctx context.Context, key jobKey, j *job) {
	if ctx.Err() != nil {
		return
	}
	began := time.Now()
	a := attempt{job: j, sources: sources{service: s, replica: j.replica}}
	var next outcome
	if key.lost {
		next.err = a.restoreLost(ctx)
	} else {
		next.blocked, next.err = a.repairDamage(ctx)
	}
	if errors.Is(next.err, storage.ErrRepairStopped) || errors.Is(next.err, storage.ErrClosed) || ctx.Err() != nil {
		next.err = nil // the job ends, or is tried again
	}
	if next.blocked.action == replace {
		j.replica.Replace(j.cause)
	}
	if next.err != nil && (j.err == nil || j.err.Error() != next.err.Error()) {
		s.logger.Warn("The repair of a segment has failed, and is tried again", "partition", j.replica.Name(), "error", next.err)
	}
	j.outcome, j.pause = next, min(max(2*j.pause, pauseMin), pauseMax)
	j.due = time.Now().Add(j.pause)
	if len(a.sources.silent) == 0 { // otherwise the time was spent waiting
		j.due = j.due.Add(pauseFactor * time.Since(began))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outcomes[key] = next
}
