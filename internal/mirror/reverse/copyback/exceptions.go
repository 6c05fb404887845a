package copyback

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

// isRepartition reports whether Kafka Streams has made a topic to shuffle records. It deletes them as soon as it has
// processed them, and does so at Kafka too.
func isRepartition(topic string) bool { return strings.HasSuffix(topic, "-repartition") }

// recordExceptions returns the ways in which Kafka's topics will differ from chronik's, as far as they are known by now.
func (c *Copier) recordExceptions() (exceptions []mirrorjob.LeftOut) {
	for _, t := range c.plan.Topics {
		add := func(kind, format string, args ...any) {
			exceptions = append(exceptions, mirrorjob.LeftOut{Kind: kind, Name: t.Topic, Reason: fmt.Sprintf(format, args...)})
		}
		var all strays
		var deleted int64
		partitions := slices.DeleteFunc(c.partitionsOf(t), func(p *partition) bool { return p.handedOver })
		for _, p := range partitions {
			all.records += p.strays.records
			all.disputed += p.strays.disputed
			all.open = all.open || p.strays.open
			deleted += max(p.deleted, p.backlog.deleted)
		}
		if all.records > 0 {
			add("duplicate", "Kafka has %d records that this cluster never got, and they stay; "+
				"what was produced again here will be there twice", all.records)
			add("skip", "a group that has read new records here skips the %d records that only Kafka has", all.records)
		}
		if t.elsewhere > 0 {
			add("duplicate", "Kafka has %d offsets in partitions that this cluster lacks, and they stay; "+
				"what was produced again here will be there twice", t.elsewhere)
		}
		if all.disputed > 0 {
			add("transaction", "%d transactions have ended differently at Kafka than here, and Kafka's outcome stays: "+
				"records that are aborted here may be committed there, and so be duplicates", all.disputed)
		}
		if all.open {
			add("transaction", "one is open at Kafka; if it commits, its records are duplicates or are skipped; "+
				"stop its producer, and wait for its timeout")
		}
		if deleted > 0 && !isRepartition(t.Topic) {
			add("records", "retention or DeleteRecords has removed %d offsets here that Kafka never got", deleted)
		}
		i := slices.IndexFunc(partitions, func(p *partition) bool { return p.erasure.deleteBelow > 0 })
		if i >= 0 && !c.DeleteRecords {
			add("erasure", "Kafka still has records that are deleted here, as in partition %d below offset %d; "+
				"--delete-records deletes them there too, and consent keeps them", partitions[i].index, partitions[i].erasure.deleteBelow)
		}
	}
	return exceptions
}
