package broker

import "time"

const (
	// failureExposedFor is how long a failed disk stays in the metrics. Prometheus scrapes once a minute, unless it is
	// told to do so more often.
	failureExposedFor = 65 * time.Second
	// scrapedWithin is how recent a scrape has to be for the node to expect another.
	scrapedWithin = 2 * time.Minute
)

// exposeDiskFailure delays the exit after a disk has failed, so that a scrape sees the reason. All but the admin
// listener has stopped by then, and other nodes have taken over. A node that nobody scrapes does not wait.
func (b *Broker) exposeDiskFailure() {
	o := &b.observability
	if o.admin == nil || o.aborted.Load() || b.diskErr() == nil || time.Since(o.metrics.Scraped()) > scrapedWithin {
		return
	}
	b.logger.Error("The node has stopped serving, and exits once Prometheus has had time to see why",
		"reason", b.diskErr(), "wait", failureExposedFor)
	select {
	case <-time.After(failureExposedFor):
	case <-o.interrupted:
	}
}

// commitStall returns the longest CommitStall of the disks.
func (b *Broker) commitStall() (longest time.Duration) {
	for _, disk := range b.disks {
		longest = max(longest, disk.CommitStall())
	}
	return longest
}
