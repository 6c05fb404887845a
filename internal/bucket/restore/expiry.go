package restore

import (
	"context"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// expiry is what retention does to the topics that an earlier run has restored.
type expiry struct {
	account loss.Account
	// lift has the changes of --keep-expired.
	lift controller.AlterConfigs
}

// reviewRetention judges the topics that the cluster has already by their present settings, and adds its notes to result. It
// changes nothing.
func (s *Service) reviewRetention(ctx context.Context, r bucketjob.Restore, cluster *meta.Image, result *bucketjob.Restored) (x expiry, _ error) {
	if len(cluster.Bucket.Sources) == 0 {
		return x, nil
	}
	storeOf := s.route(cluster.Bucket.Sources, outageMax)
	key := cluster.Bucket.Restore.Point.Key
	p, err := point.Read(ctx, storeOf(key), key)
	if point.IsDamage(err) || isRefusal(err) { // the account says so
		if r.KeepExpired {
			result.Notes = append(result.Notes, "--keep-expired has no effect, since the restored point can no longer be read. "+
				"To keep a topic's records, run: chronik topic alter TOPIC -c retention.ms=-1 -c retention.bytes=-1")
		}
		return x, nil
	} else if err != nil {
		return x, err
	}
	static, err := s.staticDefaults(ctx, cluster)
	if err != nil {
		return x, err
	}
	d := newDefaults(p, cluster, static, time.Now())
	d.keepExpired, d.restored, d.source = r.KeepExpired, cluster, nil
	var topics []topicPlan
	for _, t := range p.Image.Topics.Sorted() {
		now := cluster.Topics.ByID(t.ID)
		if now == nil || t.Internal {
			continue
		}
		topics = append(topics, topicPlan{source: t, name: now.Name})
		if _, added := d.settingsOf(t); len(added) > 0 {
			change := controller.AlterResource{Resource: meta.Resource{Type: meta.TopicResource, Name: now.Name}}
			for _, name := range added {
				change.Ops = append(change.Ops, controller.ConfigOp{Name: name, Value: new("-1")})
			}
			x.lift.Resources = append(x.lift.Resources, change)
		}
		if gone := d.deletedOf(t); gone > 0 && r.KeepExpired {
			x.account.Expect(loss.KindRetention, now.Name, "restored records have expired or were deleted since; "+
				"a restore into another cluster can bring them back").Offsets = new(loss.Exactly(gone))
		}
	}
	x.account = append(x.account, d.account(topics)...)
	result.Notes = append(result.Notes, d.notes(topics)...)
	return x, nil
}

// deletedOf counts the restored offsets of a topic that are below the log starts of d.restored.
func (d *defaults) deletedOf(t *meta.Topic) (offsets model.Offset) {
	for n := range model.Partition(len(t.Partitions)) {
		l := planLog(d.point, t, n)
		offsets += max(min(d.restored.Topics.ByID(t.ID).StartOf(n), l.end)-l.start, 0)
	}
	return offsets
}

func (s *Service) liftRetention(ctx context.Context, lift controller.AlterConfigs) error {
	if len(lift.Resources) == 0 {
		return nil
	}
	result, err := s.Submit(ctx, lift)
	altered, _ := result.(controller.AlterConfigsResult)
	for _, r := range altered.Resources {
		if r.Err != nil {
			return fmt.Errorf("--keep-expired cannot turn off the retention of topic %s: %s", r.Resource.Name, r.Err.Message)
		}
	}
	return err
}
