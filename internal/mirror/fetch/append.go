package fetch

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// commitWindow is how many bytes a fetcher appends before it waits for the local replication of all earlier ones. So up to
	// two windows are uncommitted.
	commitWindow = 32 << 20
	// commitWaitMax limits that wait. Partitions that still block the fetcher afterwards return to the manager, so that
	// the other partitions can continue.
	commitWaitMax = 2 * time.Second
	// changesPerCommand is the maximum number of changes in one controller command.
	changesPerCommand = 2000
	// SavedDir is the folder in the data directory where truncated records are saved, by topic id, partition and leader
	// epoch.
	SavedDir = storage.MirroredAsideDir
)

// fetchResults is the content of a Fetch response, grouped by what the fetcher has to do with it.
type fetchResults struct {
	partitions []partitionResponse // all partitions without an error code
	appends    []pendingAppend     // batches to append
	probes     []*task             // divergence checks that need resolveProbes
	bytes      int                 // total size of the fetched batches
	asOf       time.Time           // the response shows the source's state at this time or later; zero if it shows none
}

// partitionResponse is the part of a Fetch response that belongs to one task.
type partitionResponse struct {
	task *task
	*kmsg.FetchResponseTopicPartition
}

// pendingAppend is one partition's batches that are fetched, but not yet appended.
type pendingAppend struct {
	task *task
	rules.Scanned
	// notice is set if tombstones may be missing from the batches. It is the log's notice that says so.
	notice *string
}

// readResponse groups the partitions of a Fetch response, and advances each task's fetch offset past the returned
// batches. It appends nothing. A partition's error is stored in its task.
func (f *fetcher) readResponse(ctx context.Context, r *kmsg.FetchResponse) *fetchResults {
	results := new(fetchResults)
	for _, topic := range r.Topics {
		for k := range topic.Partitions {
			p := &topic.Partitions[k]
			t := f.session.tasks[sessionKey{topic.TopicID, topic.Topic, p.Partition}]
			switch {
			case t == nil || !t.fetchable():
			case p.ErrorCode == kerr.OffsetOutOfRange.Code && t.stage == probing:
				t.outOfRange = true
				results.probes = append(results.probes, t)
			case p.ErrorCode != 0:
				t.err = sourceError(p.ErrorCode)
			default:
				results.partitions = append(results.partitions, partitionResponse{t, p})
				results.bytes += len(p.RecordBatches)
			}
		}
	}
	image := f.image.Load()
	own := rules.OwnProducers{First: image.Mirrors.Producers().First, Next: image.NextProducerID}
	for _, a := range results.partitions {
		a.task.err = f.readPartition(ctx, results, a, own)
	}
	return results
}

// readPartition adds one partition's batches to results. If the task is probing, the divergence check has to pass
// first.
func (f *fetcher) readPartition(ctx context.Context, results *fetchResults, a partitionResponse, own rules.OwnProducers) error {
	t := a.task
	batches, err := record.UpgradeFetched(a.RecordBatches, record.Limits{})
	if err != nil {
		return fmt.Errorf("read the source's records from offset %d: %w", t.next, err)
	}
	if t.stage == probing {
		if err := f.checkProbe(ctx, results, a, batches); err != nil || t.stage == probing {
			return err
		}
	}
	scanned, err := rules.Scan(batches, t.next, t.partition.State().Mirrored, own)
	if err != nil {
		return fmt.Errorf("read the source's records: %w", err)
	}
	if len(scanned.Batches) == 0 {
		return nil
	}
	pending := pendingAppend{task: t, Scanned: scanned}
	if scanned.HasGaps || t.lacksEpochs {
		t.compactionHorizon.Store(a.HighWatermark)
		if err := f.judgeGaps(&pending, model.Offset(a.LogStartOffset)); err != nil {
			return err
		}
		if err := f.restoreMarkers(ctx, &pending, model.Offset(a.LogStartOffset)); err != nil {
			return err
		}
	}
	results.appends = append(results.appends, pending)
	t.next = scanned.Next
	t.lacksEpochs = false
	return nil
}

// appendAll appends fetched batches to the local logs. First it commits the metadata that the batches depend on: new
// source epochs, the mark of a log that may lack tombstones, and a new range of local producer ids if a batch's producer
// id collides with the current range. Errors are stored in the tasks.
func (f *fetcher) appendAll(ctx context.Context, appends []pendingAppend) {
	var changes []logChange
	collision := model.NoProducerID
	for _, p := range appends {
		collision = max(collision, p.Collision)
		change := p.task.newChange()
		change.Epochs = p.Epochs
		if p.notice != nil && *p.notice != p.task.partition.State().Mirrored.Notice {
			change.Notice = p.notice
		}
		if len(change.Epochs) > 0 || change.Notice != nil {
			changes = append(changes, change)
		}
	}
	f.submitChanges(ctx, changes)
	var raiseErr error
	if collision != model.NoProducerID {
		_, raiseErr = f.submit(ctx, controller.RaiseProducerIDs{Above: collision})
	}
	var push partition.Push
	defer push.Send()
	for _, p := range appends {
		t := p.task
		if t.err == nil && p.Collision != model.NoProducerID {
			t.err = raiseErr
		}
		if t.err == nil {
			_, t.err = t.partition.Mirror().AppendMirrored(p.Batches, t.epoch, &push)
		}
		f.windowBytes += len(p.Batches)
	}
}

// awaitCommits applies backpressure: once a window is full, it blocks until the previous one is committed. A task that still
// blocks the fetcher after commitWaitMax fails with errUncommitted.
func (f *fetcher) awaitCommits(ctx context.Context) {
	if f.windowBytes < commitWindow {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitWaitMax)
	defer cancel()
	for _, t := range f.tasks {
		o := t.partition.Offsets()
		if o.HighWatermark < t.windowStart && t.fetchable() && t.partition.WaitCommitted(ctx, t.windowStart) != nil {
			t.err = errUncommitted
		}
		t.windowStart = o.End
	}
	f.windowBytes = 0
}

// updateProgress records the tasks' progress after a response has been processed. It wakes the callers of Await if a
// task has just passed its divergence check, and the manager if the source's log start is ahead of the local one.
func (f *fetcher) updateProgress(results *fetchResults, now time.Time) {
	var newlyVerified, sourceStartAhead bool
	mirror := f.current()
	f.laggingTasks = 0
	f.mu.Lock()
	for _, a := range results.partitions {
		progress := &a.task.progress
		progress.SourceStart = model.Offset(a.LogStartOffset)
		progress.SourceEnd = model.Offset(a.HighWatermark)
		progress.SourceStable = model.Offset(a.LastStableOffset)
	}
	for _, p := range results.appends {
		if progress := &p.task.progress; p.task.err == nil {
			f.mu.copied[p.task.Topic] += int64(len(p.Batches))
			if !progress.catchUp.measured && p.Time > 0 {
				progress.catchUp.at = time.UnixMilli(int64(p.Time))
			}
		}
	}
	for _, t := range f.tasks {
		progress := &t.progress
		if t.err != nil {
			progress.Verified = false
		}
		if t.err != nil || t.stage != copying || progress.SourceEnd == model.NoOffset {
			continue
		}
		if t.next < progress.SourceEnd {
			f.laggingTasks++
		} else {
			t.rememberSettings()
		}
		newlyVerified = newlyVerified || !progress.Verified
		sourceStartAhead = sourceStartAhead || t.followedStart(mirror, progress.SourceStart) > t.partition.State().Start
		progress.Verified = true
		progress.epoch = t.epoch
		progress.SourceEpoch = t.sourceEpoch
		progress.Error = t.auditProblem
		t.failures = 0
		progress.lastResponse = now
		progress.catchUp.record(now, t.next, progress.SourceEnd)
		if !results.asOf.IsZero() {
			t.catchUp.record(results.asOf, t.next, progress.SourceEnd)
			t.completeAt = later(t.completeAt, t.catchUp.at)
		}
	}
	f.mu.Unlock()
	if newlyVerified {
		f.broadcast()
	}
	if sourceStartAhead && now.Sub(f.startsSignalled) >= longPoll/2 {
		f.startsSignalled = now
		signal(f.wake)
	}
}

// logChange is a change to the metadata of a task's partition, such as a new source epoch, a truncation or a halt.
type logChange struct {
	task *task
	controller.MirroredLogChange
	loss   string // the part of Notice that this change adds
	passes bool   // copying goes on after a gap in the same attempt
}

// newChange returns a change for the task's partition in which only the attempt's leader epochs are set.
func (t *task) newChange() logChange {
	return logChange{task: t,
		Topic: t.partition.TopicID(), Partition: t.partition.Name().Partition, LeaderEpoch: t.epoch, SourceEpoch: t.sourceEpoch}
}

// haltChange returns a change that stops copying the task's partition until an operator resumes the mirror.
func haltChange(t *task, reason string) logChange {
	change := t.newChange()
	change.Halt = &reason
	return change
}

// noteLoss adds a truncation or a skipped gap to the partition's notice.
func (c *logChange) noteLoss(text string) {
	c.loss = text
	c.Notice = new(rules.AddNotice(c.task.partition.State().Mirrored, text))
}

// submitChanges submits changes of the caller's tasks to the controller. A change that fails or halts ends its task's attempt. It
// logs halts and lost records.
func (s *Service) submitChanges(ctx context.Context, changes []logChange) {
	for chunk := range slices.Chunk(changes, changesPerCommand) {
		command := controller.AlterMirroredLogs{Node: s.Relay.Node}
		for i := range chunk {
			command.Changes = append(command.Changes, chunk[i].MirroredLogChange)
		}
		result, err := s.submit(ctx, command)
		altered, _ := result.(controller.TopicsMirrored)
		for i := range chunk {
			switch change, t := &chunk[i], chunk[i].task; {
			case err != nil:
				t.err = err
			case i < len(altered.Errors) && altered.Errors[i] != nil:
				t.err = altered.Errors[i]
			case change.Halt != nil && *change.Halt != "":
				t.err, t.failures = errHalted, 0
				s.Logger.Error("A mirrored partition has halted", "mirror", t.Mirror, "partition", t.partition.Name(), "reason", *change.Halt)
			case change.loss != "":
				s.Logger.Warn("A mirrored partition has lost records", "mirror", t.Mirror, "partition", t.partition.Name(), "notice", change.loss)
			}
		}
	}
}

// submit runs a command on the controller, with a timeout.
func (s *Service) submit(ctx context.Context, command controller.Command) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	result, err := s.Submit(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("change the metadata: %w", err)
	}
	return result, nil
}

// prepareTruncation saves what a truncation to from takes, and returns the change that truncates the log. If the log ends there,
// no file is written. cause begins the notice for the operator.
func (s *Service) prepareTruncation(ctx context.Context, t *task, from, end model.Offset, cause string, commit ...model.ProducerID) (logChange, error) {
	change := t.newChange()
	change.Cut = &from
	if end <= from {
		return change, nil
	}
	file, reopened, err := s.save(ctx, t.partition, from, commit)
	if err != nil {
		return change, fmt.Errorf("%s; %w", cause, err)
	}
	if len(reopened) > 0 {
		cause += fmt.Sprintf("; %d transactions have lost their commit markers, and are saved too", len(reopened))
	}
	change.noteLoss(fmt.Sprintf("%s; the records from offset %d to %d were truncated, and node %d has saved them in %s",
		cause, from, end, s.Relay.Node, file))
	return change, nil
}

// openAt returns the transactions that are open at an offset, unless their producers are listed as committing, and what becomes
// of them later in the log. None begins below stable.
func openAt(ctx context.Context, p *partition.Partition, offset model.Offset, commit []model.ProducerID) (
	stable model.Offset, open record.OpenTransactions, later Aborted, err error,
) {
	if stable, err = p.Mirror().StableAt(ctx, offset); err != nil || stable >= offset {
		return offset, nil, later, err
	}
	open, ended := record.OpenTransactions{}, map[model.ProducerID]bool{}
	err = p.Mirror().EachBatch(ctx, stable, p.Offsets().End, func(b record.Batch) error {
		switch id := b.ProducerID(); {
		case slices.Contains(commit, id) || ended[id]:
		case b.NextOffset() <= offset:
			open.Add(b)
		case b.Attributes().Control() && open.Has(b):
			ended[id] = true
			if !b.Aborts() {
				later.Committed = append(later.Committed, open[id])
			}
		}
		return nil
	})
	for id, t := range open {
		if !ended[id] {
			later.Undecided = append(later.Undecided, t)
		}
	}
	slices.SortFunc(later.Undecided, func(a, b record.Transaction) int { return cmp.Compare(a.First, b.First) })
	return stable, open, later, err
}

// save durably writes a log's batches from an offset on to a file in segment format, after those of the open transactions of openAt.
// It returns the committed ones.
//
// The path includes the leader epoch, which every truncation raises. So the file replaces only that of an attempt that has cut nothing.
func (s *Service) save(ctx context.Context, p *partition.Partition, from model.Offset, commit []model.ProducerID) (
	path string, committed []record.Transaction, err error,
) {
	epoch := p.State().LeaderEpoch
	dir := filepath.Join(s.Dir, SavedDir, p.TopicID().String(), fmt.Sprintf("%d.%d", p.Name().Partition, epoch))
	defer func() {
		if err != nil {
			err = fmt.Errorf("save the records from offset %d in %s: %w", from, dir, err)
		}
	}()
	first, open, later, err := openAt(ctx, p, from, commit)
	if err := cmp.Or(err, vfs.MkdirAllSynced(s.FS, dir)); err != nil {
		return "", nil, err
	}
	if len(open) == 0 {
		first = from
	}
	path = filepath.Join(dir, fmt.Sprintf("%020d.log", first))
	temporary := filepath.Join(dir, "saving-"+rand.Text())
	f, err := s.FS.Create(temporary)
	if err != nil {
		return "", nil, err
	}
	out := bufio.NewWriterSize(io.NewOffsetWriter(f, 0), 1<<20)
	err = p.Mirror().EachBatch(ctx, first, p.Offsets().End, func(b record.Batch) (err error) {
		if b.NextOffset() > from || open.Has(b) {
			_, err = out.Write(b)
		}
		return err
	})
	if err := errors.Join(err, out.Flush(), f.Sync(), f.Close(), p.CheckLeader(epoch)); err != nil {
		return "", nil, errors.Join(err, s.FS.Remove(temporary))
	}
	return path, later.Committed, errors.Join(s.FS.Rename(temporary, path), s.FS.SyncDir(dir))
}
