package mirror

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/check"
	"github.com/chronik/chronik/internal/mirror/failover"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/reverse/steps"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Limits of a model.MirrorSpec.
const (
	specBytesMax = 256 << 10
	intervalMin  = 10 * time.Millisecond
	intervalMax  = time.Hour
)

var errRights = errors.New("--rights must be mirrored or all")

// find returns a mirror's metadata, or an error for the client.
func (s *Service) find(name string) (*meta.Mirror, error) {
	if m := s.Image().Mirrors.ByName(name); m != nil {
		return m, nil
	}
	return nil, wire.Errorf(kerr.ResourceNotFound, "there is no mirror %.80q; chronik mirror list shows the existing mirrors", name)
}

func specJSON(spec model.MirrorSpec) []byte {
	text, _ := json.Marshal(spec) // cannot fail: a spec has only strings, numbers and bools
	return text
}

// checkSpec validates a mirror's configuration. The errors name the flags of chronik mirror.
func (s *Service) checkSpec(spec model.MirrorSpec) error {
	intervalInRange := spec.IntervalMs >= intervalMin.Milliseconds() && spec.IntervalMs <= intervalMax.Milliseconds()
	switch nodes := s.Image().Brokers.WithoutControllers().Len(); {
	case len(spec.Source) == 0:
		return errors.New("--source: give the address of a broker of the source")
	case len(specJSON(spec)) > specBytesMax:
		return fmt.Errorf("the addresses, patterns and settings have more than %d bytes: use fewer patterns", specBytesMax)
	case spec.ReplicationFactor < 0 || int(spec.ReplicationFactor) > nodes:
		return fmt.Errorf("--replication-factor must be from 1 to %d, the number of nodes", nodes)
	case spec.SchemaRegistry != "" && spec.SchemaTopic != "":
		return errors.New("give only one of --schema-registry and --schema-topic")
	case spec.Rights != model.RightsUnlimited && spec.Rights != model.RightsDefault && !spec.Rights.Chosen():
		return errRights
	case spec.Rate < 0:
		return errors.New("--rate cannot be negative")
	case spec.IntervalMs != 0 && !intervalInRange:
		return fmt.Errorf("--interval must be from %s to %s", intervalMin, intervalMax)
	}
	if err := settings.ValidateTopic(spec.Settings); err != nil {
		return fmt.Errorf("--set: %w", err)
	}
	_, err := site.NewFilter(spec)
	return err
}

// check runs chronik mirror check: it reports whether the source can be mirrored with the requested spec, and changes
// nothing.
func (s *Service) check(ctx context.Context, j *job) (*mirrorjob.CheckResult, error) {
	j.Check.Spec.Rights = cmp.Or(j.Check.Spec.Rights, model.RightsDefault)
	j.report(mirrorjob.Progress{Step: "connecting to the source"})
	m, err := s.openWithLogin(ctx, &meta.Mirror{Spec: j.Check.Spec}, j.Login)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	result, err := check.Run(ctx, m, *j.Check, check.Node{Disks: s.options.FreeBytes, Logins: s.options.Logins()}, j.report)
	if _, sealErr := s.seal(j.Login); err == nil && sealErr != nil {
		result.Findings = slices.Insert(result.Findings, 0, mirrorjob.Finding{
			Severity: mirrorjob.Problem, Kind: "cluster", Text: "The login cannot be stored", Remedy: sealErr.Error(),
		})
	}
	return result, err
}

// create creates a mirror and, unless it is paused, its topics. It succeeds if a mirror with the same name, source and
// spec exists, so that a client can retry.
func (s *Service) create(ctx context.Context, j *job) (*mirrorjob.CreateResult, error) {
	spec := j.Create.Spec
	if existing := s.Image().Mirrors.ByName(j.Mirror); existing != nil { // a retry without --rights keeps the choice
		spec.Rights = cmp.Or(spec.Rights, existing.Spec.Rights)
	} else {
		spec.Rights = cmp.Or(spec.Rights, model.RightsDefault)
	}
	login, err := s.seal(j.Login)
	if err != nil {
		return nil, err
	}
	m, err := s.openWithLogin(ctx, &meta.Mirror{Name: j.Mirror, Spec: spec}, j.Login)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	d, err := m.Describe(ctx)
	if err == nil {
		err = probeRegistry(ctx, m)
	}
	if err != nil {
		return nil, err
	}
	atSource, _, _ := m.SourceACLs(ctx) // the status reports ACLs that cannot be read
	if err := follow.CheckEnforced(m, atSource); err != nil {
		return nil, err
	}
	existing := s.Image().Mirrors.ByName(j.Mirror)
	isRetry := existing != nil && existing.SourceID == d.ClusterID && bytes.Equal(specJSON(existing.Spec), specJSON(spec))
	if !isRetry {
		if _, err := s.Submit(ctx, controller.CreateMirror{Mirror: j.Mirror, Spec: spec, SourceID: d.ClusterID, Login: login}); err != nil {
			return nil, err
		}
		m.Logger.Info("Created a mirror", "source", spec.Source, "source_cluster_id", d.ClusterID)
	}
	if err := noteSafeguards(ctx, m, j.Login, !isRetry); err != nil {
		return nil, err
	}
	result := &mirrorjob.CreateResult{SourceID: d.ClusterID, Rights: site.Rights(m.Meta())}
	if !spec.Paused {
		j.report(mirrorjob.Progress{Step: "creating topics"})
		if result.LeftOut, err = s.stateOf(j.term, j.Mirror).follower.AddTopics(ctx, m); err != nil {
			return nil, fmt.Errorf("the mirror is created, and keeps trying: %w", err)
		}
	}
	topics := s.Image().Topics.OfMirror(j.Mirror)
	result.Topics, result.Partitions = len(topics), len(site.Partitions(topics))
	return result, nil
}

// update changes a mirror's spec. A new address or new credentials are tested before they are stored.
func (s *Service) update(ctx context.Context, m *site.Mirror, j *job) error {
	if j.Update.Rights != nil && !j.Update.Rights.Chosen() {
		return errRights
	}
	next := *m.Meta()
	next.Spec = j.Update.Apply(next.Spec)
	command := controller.AlterMirror{Mirror: m.Name, Spec: next.Spec, SetLogin: j.Update.ReplacesLogin()}
	err := s.checkSpec(next.Spec)
	if err == nil && command.SetLogin {
		if command.Login, err = s.seal(j.Login); err == nil {
			err = s.checkSource(ctx, &next, j.Login)
		}
	}
	if err == nil {
		_, err = s.Submit(ctx, command)
	}
	if err == nil {
		err = noteSafeguards(ctx, m, j.Login, command.SetLogin)
	}
	if err == nil {
		named := slices.Concat(note.Released.Of(m.Meta()), j.Update.Unset, slices.Collect(maps.Keys(j.Update.Set)))
		err = m.Note(ctx, note.Released.Set(slices.Compact(slices.Sorted(slices.Values(named)))))
	}
	samePatterns := j.Update.Topics == nil && j.Update.ExcludedTopics == nil
	if err != nil || next.Spec.Paused || samePatterns {
		return err
	}
	// Create the topics that the new patterns select. The background loop would not, if all existing topics are
	// promoted.
	updated, err := s.Open(m.Meta())
	if err != nil {
		return err
	}
	defer updated.Close()
	if _, err := s.stateOf(j.term, m.Name).follower.AddTopics(ctx, updated); err != nil {
		return fmt.Errorf("the mirror is changed, but its new topics are not created yet: %w", err)
	}
	return nil
}

// remove deletes a mirror. An unfinished reversal needs consent, since only the mirror can finish or undo it. If only
// copies of topics that the source has deleted are still read-only, they become writable, since no command could do that later.
func remove(ctx context.Context, m *site.Mirror, d mirrorjob.Delete, progress func(mirrorjob.Progress)) error {
	var unfinished []loss.Entry
	for _, w := range steps.Warnings(m.Image(), m.Meta()) {
		unfinished = append(unfinished, loss.Entry{Kind: w.Kind, Name: m.Name, Reason: w.Text})
	}
	if err := d.Accept.Require(unfinished); err != nil {
		return err
	}
	kept := m.Topics(model.MirrorFollowing, model.MirrorHeld, model.MirrorClosed)
	if len(kept) > 0 && !slices.ContainsFunc(kept, func(t *meta.Topic) bool { return !t.DeletedAtSource() }) {
		if _, err := new(failover.Job).Run(ctx, m, mirrorjob.Failover{Topics: site.Names(kept), Accept: d.Accept}, progress); err != nil {
			return fmt.Errorf("make the copies of deleted topics writable: %w", err)
		}
	}
	if err := settleFences(ctx, m, d.Accept); err != nil {
		return err
	}
	_, err := m.Submit(ctx, controller.DeleteMirror{Mirror: m.Name})
	return err
}

// straysNamedMax is how many topics a warning names in its command.
const straysNamedMax = 100

// fencesOf returns a mirror's fences, with Stray set.
func fencesOf(image *meta.Image, m *meta.Mirror) []mirrorjob.Fence {
	fences := site.Fences(m)
	for i, f := range fences {
		movedHere := m.WasPromoted(f.Topic)
		if t := image.Topics.ByName(f.Topic); t != nil && t.MirroredBy(m.Name) {
			movedHere = mirrorjob.Owner(m.StateOf(t).Owner()) == mirrorjob.OwnerHere
		}
		fences[i].Stray = !movedHere
	}
	return fences
}

func strayFences(image *meta.Image, m *meta.Mirror) []mirrorjob.Fence {
	return slices.DeleteFunc(fencesOf(image, m), func(f mirrorjob.Fence) bool { return !f.Stray })
}

// fenceWarnings returns the warning about stray fences, if there is one. It applies only while no command runs.
func fenceWarnings(image *meta.Image, m *meta.Mirror) []mirrorjob.Condition {
	strays := mirrorjob.TopicsOf(strayFences(image, m))
	if len(strays) == 0 {
		return nil
	}
	var named []string
	if len(strays) < len(site.Fences(m)) {
		named = printable.List(strays[:min(len(strays), straysNamedMax)]...)
	}
	lift := printable.Command("chronik mirror unfence %s --topics %s", m.Name, named)
	return []mirrorjob.Condition{{Kind: mirrorjob.FenceKind, Text: fmt.Sprintf(
		"the source is fenced for topics that are not writable here either (%d, such as %s): "+
			"repeat the command that was interrupted, or run %s", len(strays), strays[0], lift)}}
}

// unfence lifts fences. A named topic of the mirror that has no fence is no error, so that the job can be repeated.
func unfence(ctx context.Context, m *site.Mirror, q mirrorjob.Unfence) (*mirrorjob.UnfenceResult, error) {
	image, mirror := m.Image(), m.Meta()
	fences := site.Fences(mirror)
	fenced := mirrorjob.TopicsOf(fences)
	for _, name := range q.Topics {
		t := image.Topics.ByName(name)
		known := t != nil && t.MirroredBy(m.Name) || mirror.WasPromoted(name) || slices.Contains(fenced, name)
		if !known {
			return nil, fmt.Errorf("mirror %s has no topic %.250q; %s lists its fences", m.Name, name, printable.Command("chronik mirror status %s", m.Name))
		}
	}
	if len(q.Topics) > 0 {
		fences = site.FencesOf(mirror, q.Topics)
	}
	var exceptions loss.Account
	for _, f := range fences {
		if t := image.Topics.ByName(f.Topic); t != nil && !t.ReadOnly() && !mirror.StateOf(t).InDrill() {
			exceptions.Add(loss.KindTopic, f.Topic, "it is writable here, so both sides would take writes")
		}
	}
	result := &mirrorjob.UnfenceResult{Lifted: append([]mirrorjob.Fence{}, fences...), Exceptions: exceptions}
	if q.DryRun {
		return result, nil
	}
	if err := q.Accept.Require(result.Exceptions); err != nil {
		return nil, err
	}
	if err := m.LiftFences(ctx, fences); err != nil {
		return nil, err
	}
	m.Logger.Info("Lifted fences at a mirror's source", "topics", len(fences))
	return result, nil
}

// settleFences prepares the deletion of a mirror, which removes the record of its fences. It lifts the stray ones. Those
// of promoted topics stay, since they keep producers away from a retired source, and are logged with their old limits.
func settleFences(ctx context.Context, m *site.Mirror, accept loss.Consent) error {
	if _, _, err := (controller.DeleteMirror{Mirror: m.Name}).Decide(m.Image(), controller.Env{}); err != nil {
		return err // a deletion that is refused changes nothing
	}
	if failure := m.LiftFences(ctx, strayFences(m.Image(), m.Meta())); failure != nil {
		var exceptions loss.Account
		for _, f := range strayFences(m.Image(), m.Meta()) {
			exceptions.Add(mirrorjob.FenceKind, f.Topic, "the source goes on refusing writes: %v", failure)
		}
		if err := accept.Require(exceptions); err != nil {
			return err
		}
	}
	for _, f := range site.Fences(m.Meta()) {
		m.Logger.Warn("A fence stays at the source of a mirror that is being deleted", "topic", f.Topic, "acl", f.ACL,
			"mark", f.Mark, "setting", f.Setting, "previous_max_message_bytes", f.Previous)
	}
	return nil
}
