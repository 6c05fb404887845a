package check

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// watchMin is the least time over which the rate of writing is measured.
	watchMin = time.Second
	// lookBack finds writers that run rarely, such as nightly jobs.
	lookBack = 7 * 24 * time.Hour
)

const repoint = "stop or repoint each writer at the promotion; chronik mirror promote --fence keeps out those that are forgotten"

// findWriters names the topics that are written to. The protocol does not name a topic's producers, so it adds what it
// does name: transactional ids, and the principals that may write.
func (c *checker) findWriters(ctx context.Context) {
	if len(c.topics) == 0 || retry.Sleep(ctx, time.Until(c.began.Add(watchMin))) != nil {
		return
	}
	ends := c.offsets(ctx, site.End)
	took, stable := time.Since(c.began), c.offsets(ctx, site.Stable)
	recent, _ := c.admin.ListOffsetsAfterMilli(ctx, time.Now().Add(-lookBack).UnixMilli(), c.topicNames()...) // a part is of use too
	var bytes int64
	for _, t := range c.topics {
		lately := false
		for _, p := range t.partitions {
			if end, ok := ends[p.TopicPartition]; ok && p.end >= 0 && end > p.end {
				t.Written += int64(end - p.end)
				bytes += p.bytesOf(int64(end - p.end))
			}
			if at, ok := recent.Lookup(p.Topic, int32(p.Partition)); ok && at.Err == nil && at.Offset >= 0 && at.Offset < int64(p.end) {
				lately = true
			}
			if at, ok := stable[p.TopicPartition]; ok && at < p.end {
				c.add(mirrorjob.Warning, ofWriters, "Transactions were open throughout the check, and a promotion waits for them",
					"chronik txn hanging, run against the source, finds those that never end", p.String())
			}
		}
		switch {
		case t.Written > 0:
			c.add(mirrorjob.Note, ofWriters, "Topics are being written to", repoint, t.Name)
		case lately:
			c.add(mirrorjob.Note, ofWriters, "Topics are quiet now, and have records from the last 7 days", repoint, t.Name)
		default:
			continue
		}
		c.addPrincipals(t.Name)
	}
	c.result.WriteRate = int64(float64(bytes) / took.Seconds())
	c.addTransactionalIDs(ctx)
}

// addPrincipals names those whom the source's ACLs allow to write to a topic.
func (c *checker) addPrincipals(topic string) {
	for _, r := range c.acls {
		prefixed := r.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed
		if r.ResourceType != kmsg.ACLResourceTypeTopic ||
			!(r.ResourceName == topic || r.ResourceName == "*" && !prefixed || prefixed && strings.HasPrefix(topic, r.ResourceName)) {
			continue
		}
		for _, a := range r.ACLs {
			if a.PermissionType == kmsg.ACLPermissionTypeAllow && (a.Operation == kmsg.ACLOperationWrite || a.Operation == kmsg.ACLOperationAll) {
				c.add(mirrorjob.Note, ofWriters, "ACLs allow these principals to write to such topics", "", a.Principal)
			}
		}
	}
}

func (c *checker) addTransactionalIDs(ctx context.Context) {
	if c.serves(kmsg.ListTransactions) != nil {
		return
	}
	all, _ := c.admin.ListTransactions(ctx, nil, nil) // it has those that the login may describe
	for _, t := range all {
		c.add(mirrorjob.Note, ofWriters, "The source has transactional producers, whose coordinators' state does not come along",
			"restart them against this cluster after the promotion", fmt.Sprintf("%s (%s)", t.TxnID, t.State))
	}
}
