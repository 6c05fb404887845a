package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/jobs"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/printable"
)

// This file tells the operator what a survey has found, and how to go on.

const (
	// lossesNamedMax limits the ranges in an error message, and lossesMax those in a result.
	lossesNamedMax = 5
	lossesMax      = 20_000
	// searchMax is the time after which the search for a whole point begins no further check.
	searchMax = time.Minute
)

// losses returns the lost ranges, by topic, partition and offset.
func (v *survey) losses() []bucketjob.Loss {
	all := []bucketjob.Loss{}
	for _, id := range slices.SortedFunc(maps.Keys(v.lost), v.compare) {
		for _, d := range v.lost[id] {
			all = append(all, bucketjob.Loss{
				Topic: v.nameOf(id).Topic, Partition: int32(id.partition), From: int64(d.Start), End: int64(d.End), Key: d.Key, Problem: d.Problem,
			})
		}
	}
	return all
}

// damagedTopics returns the names of the topics that lose records.
func (v *survey) damagedTopics() (names []string) {
	for id := range v.lost {
		names = append(names, v.nameOf(id).Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// notes says what the damage means.
func (v *survey) notes() (notes []string) {
	var rebuilt []string
	for _, id := range slices.SortedFunc(maps.Keys(v.manifests), v.compare) {
		rebuilt = append(rebuilt, v.nameOf(id).String())
	}
	notes = appendNote(notes, "Manifests of these partitions are missing or damaged, and are rebuilt from the objects", rebuilt)
	damaged := v.damagedTopics()
	notes = appendNote(notes, "These topics lose the offsets that cannot be read, and may have parts of transactions; "+
		"one that is open where a gap begins may be aborted in that partition, which a dry run does not count", damaged)
	effects := map[string]string{
		"__consumer_offsets":  "groups may be at earlier offsets or have none: check them before you start consumers",
		"__transaction_state": "transactions that were under way may be committed in some partitions and aborted in others",
		"__share_group_state": "share groups may get records again, or start by share.auto.offset.reset",
		"__schemas":           "schemas may be missing, and their records cannot be decoded until they are imported with their ids",
	}
	for _, name := range damaged {
		if effect := effects[name]; effect != "" {
			notes = append(notes, fmt.Sprintf("Since %s loses records, %s.", name, effect))
		}
	}
	return notes
}

// commandFor returns the command that restores exactly one point, with the other choices of a request.
func commandFor(r bucketjob.Restore, name point.Name) string {
	var command strings.Builder
	command.WriteString(printable.Command("chronik cluster restore --from %s --folder=%s --at %s", r.From, name.Folder, formatTime(name.Time)))
	if r.WithoutUsers {
		command.WriteString(" --without-users")
	}
	for _, topic := range r.WithoutTopics {
		command.WriteString(printable.Command(" --without-topic %s", topic))
	}
	if r.KeepExpired {
		command.WriteString(" --keep-expired")
	}
	if r.ReadAll {
		command.WriteString(" --read-all")
	}
	return command.String()
}

const bringBack = "Bring what is lost back from the store's versions or a copy of the bucket, or let an unfinished copy finish, " +
	"and repeat the command."

// refuseDamaged returns the error for a point that has lost records.
func (s *Service) refuseDamaged(ctx context.Context, store objstore.Store, r bucketjob.Restore, v *survey) error {
	text := fmt.Sprintf("records of the restore point of %s cannot be read:%s\n%s\nOr restore all that is intact:\n  %s --skip-damaged",
		formatTime(v.point.Time), listed(v.losses(), "--skip-damaged --dry-run", bucketjob.Loss.String), bringBack, commandFor(r, v.point.Name))
	if len(s.Relay.Image().Bucket.Sources) == 0 { // otherwise the point can no longer be changed
		text += "\n" + s.offerEarlier(ctx, store, r, v.point.Name, v)
	}
	return errors.New(text)
}

// refuseUnreadable returns the error for a point that is itself missing or damaged.
func (s *Service) refuseUnreadable(
	ctx context.Context, progress *jobs.Tracker, store objstore.Store, r bucketjob.Restore, name point.Name, cause error,
) error {
	return fmt.Errorf("the restore point of %s, %s, %s.\n%s\n%s", formatTime(name.Time), name.Key, point.ProblemOf(cause), bringBack,
		s.offerEarlier(ctx, store, r, name, &survey{depth: depthOf(r), progress: progress}))
}

// offerEarlier looks for the newest whole point before a damaged one, and says what it has found. last is the survey of
// the damaged point.
func (s *Service) offerEarlier(ctx context.Context, store objstore.Store, r bucketjob.Restore, damaged point.Name, last *survey) string {
	folder, err := point.List(ctx, store, damaged.Folder)
	earlier := slices.DeleteFunc(slices.Clone(folder.Points), func(n point.Name) bool {
		selected, _ := folder.At(n.Time)
		return n.Key >= damaged.Key || selected != n
	})
	slices.Reverse(earlier)
	began := time.Now()
	for i := 0; i < len(earlier) && err == nil; i++ {
		if time.Since(began) > searchMax {
			return fmt.Sprintf("The %d points before it are not whole either. To search on:\n  %s --dry-run", i, commandFor(r, earlier[i]))
		}
		last.progress.Set("looking for a whole restore point", int64(i), int64(len(earlier)))
		var v *survey
		switch v, err = s.surveyEarlier(ctx, store, r, earlier[i], last); {
		case v == nil:
		case len(v.lost) > 0:
			last = v
		default:
			return fmt.Sprintf("Or restore the newest earlier point that is whole, without all that was written in the %s after it:\n  %s",
				damaged.Time.Time().Sub(v.point.Time.Time()).Abs(), commandFor(r, v.point.Name))
		}
	}
	if err != nil {
		return fmt.Sprintf("The search for an earlier point has failed: %s.", err)
	}
	return "No earlier point is whole. --list shows them, and --at with --skip-damaged restores what is intact of one."
}

// surveyEarlier returns the survey of a point, or nil if it is unreadable or shares damage with the last surveyed one.
func (s *Service) surveyEarlier(
	ctx context.Context, store objstore.Store, r bucketjob.Restore, name point.Name, last *survey,
) (*survey, error) {
	p, err := point.Read(ctx, store, name.Key)
	if err == nil {
		err = removeTopics(p, r.WithoutTopics)
	}
	if err != nil && !point.IsDamage(err) {
		return nil, err
	}
	usable := err == nil && checkContent(p) == nil && !last.spoils(ctx, p)
	if !usable {
		return nil, nil
	}
	c, err := s.chainOf(ctx, store, r.From, p)
	if err != nil {
		return nil, err
	}
	return surveyPoint(ctx, p, s.route(c.sources, outageMax), last.depth, last.progress)
}

// spoils reports whether another point needs records that this survey has found lost. That is much cheaper than a survey.
func (v *survey) spoils(ctx context.Context, p *point.Point) bool {
	for id, lost := range v.lost {
		t, d := p.Image.Topics.ByID(id.topic), lost[0]
		if t == nil || int(id.partition) >= len(t.Partitions) {
			continue
		}
		l := planLog(p, t, id.partition)
		switch {
		case l.end <= d.Start:
		case v.tails[d.Key] != "":
			if slices.ContainsFunc(p.Tails, func(t point.Tail) bool { return t.Key == d.Key }) {
				return true
			}
		case l.remote == nil:
		case l.remote.Manifest == v.point.Image.Topics.ByID(id.topic).RemoteOf(id.partition).Manifest:
			return true
		default: // after an error, the survey decides
			found, _ := logReader(v.storeOf).Check(ctx, l.remote, tier.Check{From: d.Start, To: d.Start + 1, Deep: true})
			if len(found) > 0 && !found[0].Manifest {
				return true
			}
		}
	}
	return false
}

func depthOf(r bucketjob.Restore) depth {
	switch {
	case r.ReadAll:
		return readAll
	case r.SkipDamaged:
		return readDownloads
	}
	return readNone
}
