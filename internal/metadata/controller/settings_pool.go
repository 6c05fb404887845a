package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// The limits of one user's settings, in meta.SettingsBytes. All users together get twice as much, which a snapshot can hold.
const (
	// A group need not exist to have settings, and they never expire.
	groupSettingsBytesMax = 64 << 20
	// max.replicas.per.user does not keep those of topics within a snapshot, since it applies to each node.
	topicSettingsBytesMax = 256 << 20
)

// settingsPool divides the room for the settings of groups, or of topics, among users while one command is decided.
type settingsPool struct {
	image  *meta.Image
	of     meta.ResourceType
	limit  int64
	userOf func(name string) string
	// refusal is a format for the limit, and for what the other users hold, in MiB.
	refusal string

	pool *quota.Pool[string]
	// uncounted is what the image has and pool lacks. Nobody is refused below the limit, so most commands need not count it by user.
	uncounted int64
}

// newGroupSettingsPool counts a group's settings for those whom the ACLs allow to alter them. No owner is stored.
func newGroupSettingsPool(image *meta.Image) *settingsPool {
	return &settingsPool{
		image: image, of: meta.GroupResource, userOf: image.ACLs.Tenants(acl.Group, acl.AlterConfigs),
		limit: groupSettingsBytesMax, pool: quota.NewPool[string](groupSettingsBytesMax), uncounted: int64(image.Configs.GroupBytes()),
		refusal: "The settings of one user's groups may take %d MiB, less half of the others' %d MiB: " +
			"delete those of groups that are no longer used.",
	}
}

// newTopicSettingsPool counts a topic's settings for its creator.
func newTopicSettingsPool(image *meta.Image) *settingsPool {
	return &settingsPool{
		image: image, of: meta.TopicResource, userOf: func(name string) string { return image.Topics.ByName(name).Creator },
		limit: topicSettingsBytesMax, pool: quota.NewPool[string](topicSettingsBytesMax), uncounted: int64(image.Configs.TopicBytes()),
		refusal: "The settings of the topics that one user has created may take %d MiB, less half of the others' %d MiB: " +
			"delete topics or their settings.",
	}
}

// alter counts the change of a resource's settings, unless its user has no room for them.
func (p *settingsPool) alter(r meta.Resource, before, after map[string]string) *wire.Error {
	return p.take(p.userOf(r.Name), int64(meta.SettingsBytes(r, after)-meta.SettingsBytes(r, before)))
}

// take counts more bytes for a user, unless it has no room for them. What does not grow is never refused.
func (p *settingsPool) take(user string, more int64) *wire.Error {
	if _, total := p.pool.Held(user); more > 0 && p.uncounted > 0 && p.uncounted+total+more > p.limit {
		for r, values := range p.image.Configs.All() {
			if r.Type == p.of {
				p.pool.Add(p.userOf(r.Name), int64(meta.SettingsBytes(r, values)))
			}
		}
		p.uncounted = 0
	}
	if own, total := p.pool.Held(user); more > 0 && !p.pool.Admits(user, more, 0) {
		return wire.Errorf(kerr.PolicyViolation, p.refusal, p.limit>>20, (total-own)>>20)
	}
	p.pool.Add(user, more)
	return nil
}
