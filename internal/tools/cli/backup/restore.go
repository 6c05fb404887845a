package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// workersMax is how many partitions or groups are processed concurrently.
const workersMax = 8

// restorer is one run of "chronik restore".
type restorer struct {
	env *cli.Env
	dir archive.Dir
	overrides
	Parts
	verifyOnly, dryRun bool

	cluster *client.Cluster
	targets []*target
	access  archive.Access // the users, ACLs and quotas to restore
	schemas []stored.Entry // all registry entries in the backup
	usage   *schemaUsage   // selects the schemas that the targets need; nil if all are restored
	records int64          // the number of records in all targets
	created []string       // the topics created so far
	// from is what the backup's cluster held, and to what this one will hold, apart from new settings of groups.
	from, to loss.Holdings
}

// run restores the named topics, or all topics. It checks the backup and the cluster before it changes anything, and
// then restores schemas, topics, group offsets, and finally users, ACLs and quotas.
func (r *restorer) run(ctx context.Context, names []string) error {
	if err := r.check(names); err != nil {
		return err
	}
	m, err := r.dir.Manifest()
	if err != nil {
		return err
	}
	if r.access, err = r.readAccess(m); err != nil {
		return err
	}
	if r.NoTopics {
		m.Topics = nil
	}
	chosen := slices.DeleteFunc(slices.Clone(m.Topics), func(t archive.Topic) bool { return len(names) > 0 && !slices.Contains(names, t.Name) })
	about := scopeOf(r.Parts, chosen, len(names) > 0)
	if r.targets, err = r.selectTargets(m, names); err != nil {
		return err
	}
	if err := r.readSchemas(m, len(names) > 0); err != nil {
		return err
	}
	result := summary{Directory: string(r.dir), Status: "intact", Time: m.Time, Topics: []topicSummary{}}
	for i, t := range r.targets {
		result.Topics = append(result.Topics, summaryOf(t.Topic))
		r.records += result.Topics[i].Records
	}
	if !r.verifyOnly {
		if err := r.checkCluster(ctx); err != nil {
			return err
		}
	}
	result.count(r.access)
	if err := r.eachPartition(ctx, "checking", r.checkAndTranslate); err != nil {
		return err
	}
	var schemas *schemacopy.Plan
	if r.verifyOnly && r.schemas != nil {
		result.Schemas = &m.Schemas.Versions
	} else if schemas, err = r.planSchemas(ctx); err != nil {
		return err
	} else if schemas != nil {
		result.Schemas = new(schemas.Count(stored.KindSchema))
	}
	var records loss.Account
	restoreGroups := func(checkOnly bool) error {
		to, refusals := r.restoreGroupSettings(ctx, checkOnly)
		queues, err := r.restoreQueues(ctx, checkOnly)
		result.Account = loss.Join(records, queues, leftBehind(r.from, to, *cmp.Or(m.Unsaved, new(loss.Holdings)), r.Parts, r.noGroups))
		for i, e := range result.Account {
			if why := refusals[e.Name]; why != nil && e.Kind == loss.KindGroupSetting {
				result.Account[i].Reason = fmt.Sprintf("the cluster does not take %.100q: %v", r.from.Items[e.Kind][e.Name], why)
				if !checkOnly { // the command succeeds, so a script's log should have this
					r.env.Notef("Not all settings of groups are restored: %s: %v", e.Name, why)
				}
			}
		}
		return err
	}
	if !r.verifyOnly {
		r.compareHoldings(ctx, m, about)
		result.Status, records = "restorable", r.account(ctx, m)
		if err := restoreGroups(true); err != nil {
			return err
		}
		if err := r.confirm(result.Account); err != nil {
			return err
		}
	}
	if !r.verifyOnly && !r.dryRun {
		if err := r.restoreSchemas(ctx, schemas); err != nil {
			return err
		}
		if err := r.restoreTopics(ctx); err != nil {
			if len(r.created) > 0 {
				r.env.Notef("The restore is unfinished. Before the next try: %s",
					r.env.Suggest(printable.Command("chronik topic delete %s", r.created)))
			}
			return err
		}
		if err = errors.Join(r.commitGroups(ctx), restoreGroups(false)); err != nil {
			err = fmt.Errorf("the topics are restored, but not all groups; chronik group seek sets their offsets: %w", err)
		}
		if failure := r.restoreAccess(ctx); failure != nil { // last, since ACLs and quotas also limit this client
			err = errors.Join(err, fmt.Errorf("not all users, ACLs and quotas are restored; --no-topics adds the rest: %w",
				failure))
		}
		if err != nil {
			return err
		}
		result.Status = "restored"
	}
	return r.env.Print(result, result.page)
}

// checkCluster checks in advance for anything that would stop the restore halfway.
func (r *restorer) checkCluster(ctx context.Context) (err error) {
	if r.cluster, err = r.env.Connect(ctx); err != nil {
		return err
	}
	if err := r.checkAccess(ctx); err != nil {
		return err
	}
	for _, t := range r.targets {
		responses, err := r.cluster.ValidateCreateTopics(ctx, int32(len(t.Partitions)), t.Replicas, t.finalSettings(), t.Name)
		a := responses[t.Name]
		switch err = cmp.Or(err, client.Explain(a.Err, a.ErrMessage)); {
		case errors.Is(a.Err, kerr.TopicAlreadyExists):
			return fmt.Errorf("topic %s exists, and restore overwrites nothing; delete it, or give %s",
				t.Name, printable.Command("--rename %s=NAME", t.savedName))
		case errors.Is(a.Err, kerr.InvalidReplicationFactor):
			return fmt.Errorf("topic %s needs other --replicas: %w", t.Name, err)
		case errors.Is(a.Err, kerr.InvalidConfig):
			return fmt.Errorf("topic %s needs other settings (--config, --unset): %w", t.Name, err)
		case err != nil:
			return fmt.Errorf("topic %s: %w", t.Name, err)
		case len(a.Configs) == 0:
			return fmt.Errorf("topic %s: the cluster did not return the topic's settings; "+
				"restore needs the DescribeConfigs ACL, and Kafka 2.4 or later", t.Name)
		}
		t.effective = a.Configs
		if err := r.chooseLoadingSettings(ctx, t); err != nil {
			return err
		}
	}
	if err := r.checkTogether(ctx); err != nil {
		return err
	}
	return r.checkGroups(ctx, r.commitsByGroup())
}

// eachPartition calls do for every partition of the targets, concurrently, under one progress indicator.
func (r *restorer) eachPartition(ctx context.Context, label string, do func(context.Context, *target, int, *cli.Progress) error) error {
	progress := r.env.Progress(label, r.records)
	defer progress.Done()
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(workersMax)
	for _, t := range r.targets {
		for p := range t.Partitions {
			workers.Go(func() error {
				if err := ctx.Err(); err != nil {
					return err
				}
				return do(ctx, t, p, progress)
			})
		}
	}
	return workers.Wait()
}

// checkAndTranslate verifies a partition's file, translates its group offsets, and notes its shape.
func (r *restorer) checkAndTranslate(ctx context.Context, t *target, p int, progress *cli.Progress) error {
	offsets, starts := newOffsetTranslator(t.Partitions[p].Commits), newOffsetTranslator(t.Partitions[p].Queues)
	segmentBytes, segmentMillis := t.limit("segment.bytes"), t.limit("segment.ms")
	err := r.dir.Read(t.index, p, t.Partitions[p].Content, func(saved record.Record) error {
		offsets.addRecord(int64(saved.Offset))
		starts.addRecord(int64(saved.Offset))
		t.shapes[p].add(saved, segmentBytes, segmentMillis)
		if r.usage != nil {
			r.usage.addRecord(t.savedName, saved)
		}
		progress.Add(1)
		return ctx.Err()
	})
	if err != nil {
		return fmt.Errorf("topic %s: %w", t.Name, err)
	}
	offsets.finish()
	starts.finish()
	return nil
}

// restoreTopics creates the topics with loadingSettings, produces their records, and then applies their own settings.
func (r *restorer) restoreTopics(ctx context.Context) error {
	if len(r.targets) == 0 {
		return nil
	}
	partitions := map[string]int32{}
	for _, t := range r.targets {
		settings, _ := t.creationSettings()
		partitions[t.Name] = int32(len(t.Partitions))
		a, err := r.cluster.CreateTopic(ctx, partitions[t.Name], t.Replicas, settings, t.Name)
		if err != nil {
			return fmt.Errorf("create topic %s: %w", t.Name, client.Explain(err, a.ErrMessage))
		}
		t.id = a.ID
		r.created = append(r.created, t.Name)
	}
	r.cluster.AwaitPartitions(ctx, partitions)
	if err := r.finishSettings(ctx, r.cluster.ValidateAlterTopicConfigs); err != nil { // fail early if an ACL is missing
		return err
	}
	if err := r.eachPartition(ctx, "restoring", r.load); err != nil {
		return err
	}
	return r.finishSettings(ctx, r.cluster.AlterTopicConfigs)
}

// finishSettings replaces the loadingSettings of all targets by their final settings, or only validates that, depending on alter.
func (r *restorer) finishSettings(
	ctx context.Context, alter func(context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error),
) error {
	for _, t := range r.targets {
		_, changes := t.creationSettings()
		if len(changes) == 0 {
			continue
		}
		responses, err := alter(ctx, changes, t.Name)
		for _, a := range responses {
			err = cmp.Or(err, client.Explain(a.Err, a.ErrMessage))
		}
		if err != nil {
			return fmt.Errorf("alter the settings of topic %s: %w", t.Name, err)
		}
	}
	return nil
}
