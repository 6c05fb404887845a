package settings

import (
	"fmt"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/platform/objstore"
)

// RemoteTopicValues holds a topic's settings for tiered storage, with Kafka's -2 and -1 for "as another setting" resolved.
type RemoteTopicValues struct {
	Enable      bool // remote.storage.enable
	CopyDisable bool // remote.log.copy.disable
	Discard     bool // see DiscardsRemoteLogs

	// The local retention is never above the total one, and equals it if copying is disabled. Negative: no limit.
	LocalRetentionBytes int64
	LocalRetentionAge   time.Duration

	// Records may be copied once they are CopyLagAge old, or CopyLagBytes of newer ones follow (KIP-1241). So 0 in either
	// means at once. A negative one does not apply; they are never both negative.
	CopyLagBytes int64
	CopyLagAge   time.Duration
}

// Delayed reports whether remote.copy.lag.* hold records back.
func (v RemoteTopicValues) Delayed() bool { return v.CopyLagBytes != 0 && v.CopyLagAge != 0 }

// DiscardsRemoteLogs reports whether a topic's own settings ask to delete its copy in the object store, with the records
// that are only there. An inherited remote.storage.enable=false does not count: remote.log.delete.on.disable may be left
// over from an earlier change, and a new default must not delete anything.
func DiscardsRemoteLogs(own map[string]string) bool {
	return ownValue(own, "remote.storage.enable") == "false" && ownValue(own, "remote.log.delete.on.disable") == "true"
}

// ownValue returns the normalized value that a topic itself has for a setting, or "".
func ownValue(own map[string]string, name string) string {
	value, ok := own[name]
	if !ok {
		return ""
	}
	d, _ := LookupTopic(name)
	return d.Normalize(value)
}

func (r *reader) remote() RemoteTopicValues {
	v := RemoteTopicValues{
		Enable:      r.topic("remote.storage.enable") == "true",
		CopyDisable: r.topic("remote.log.copy.disable") == "true",
		Discard:     DiscardsRemoteLogs(r.layers.Topic),
	}
	resolve := func(unit string) (local, lag int64) {
		total := r.integer("retention." + unit)
		local, lag = r.integer("local.retention."+unit), r.integer("remote.copy.lag."+unit)
		if local == -2 || v.CopyDisable || exceeds(local, total) {
			local = total
		}
		if exceeds(lag, local) || lag == -1 {
			lag = local
		}
		return local, lag
	}
	localMs, lagMs := resolve("ms")
	v.LocalRetentionAge, v.CopyLagAge = Milliseconds(localMs), Milliseconds(lagMs)
	v.LocalRetentionBytes, v.CopyLagBytes = resolve("bytes")
	if v.CopyLagAge < 0 && v.CopyLagBytes < 0 {
		v.CopyLagAge = 0
	}
	return v
}

// exceeds compares two limits, of which a negative one is infinite.
func exceeds(a, b int64) bool { return b >= 0 && (a < 0 || a > b) }

// validateRemote makes Kafka's checks of a tiered topic, among the settings that the topic has itself. Defaults differ
// between nodes and change later, so reader.remote caps the values instead.
func validateRemote(values map[string]string) error {
	is := func(name string) bool { return ownValue(values, name) == "true" }
	number := func(name string) (int64, bool) {
		n, err := strconv.ParseInt(ownValue(values, name), 10, 64)
		return n, err == nil
	}
	if !is("remote.storage.enable") {
		return nil
	}
	for _, unit := range [...]string{"ms", "bytes"} {
		totalName, localName, lagName := "retention."+unit, "local.retention."+unit, "remote.copy.lag."+unit
		total, hasTotal := number(totalName)
		local, hasLocal := number(localName)
		if !hasLocal || local == -2 {
			local, hasLocal, localName = total, hasTotal, totalName
		}
		switch lag, _ := number(lagName); {
		case hasTotal && exceeds(local, total):
			return &ValueError{Name: localName, Problem: fmt.Sprintf("%d keeps more than %s, which is %d; lower it, or write -2 "+
				"for the same", local, totalName, total)}
		case hasTotal && local != total && is("remote.log.copy.disable"):
			return &ValueError{Name: localName, Problem: "with remote.log.copy.disable nothing more is copied, so it must be -2 " +
				"or equal to " + totalName}
		case hasLocal && lag > 0 && exceeds(lag, local):
			return &ValueError{Name: lagName, Problem: fmt.Sprintf("%d is above %s, which is %d; lower it, or write -1 for the same",
				lag, localName, local)}
		}
	}
	return nil
}

// RemoteValues holds a broker's settings for tiered storage that are not defaults of topics. All but ObjectBytes may
// change while it runs.
type RemoteValues struct {
	ObjectBytes  int           // remote.storage.object.bytes
	CopyInterval time.Duration // remote.log.copy.interval.ms
	Copiers      int           // remote.log.manager.copier.thread.pool.size
	CopyRate     int64         // bytes per second; math.MaxInt64: no limit

	Readers            int           // remote.log.reader.threads
	FetchRate          int64         // bytes per second; math.MaxInt64: no limit
	FetchWaitMax       time.Duration // remote.fetch.max.wait.ms
	ListOffsetsTimeout time.Duration // remote.list.offsets.request.timeout.ms

	LagMax           time.Duration // remote.storage.lag.max.ms; negative: no restore points
	RestoreRetention time.Duration // remote.restore.retention.ms
	SweepInterval    time.Duration // remote.sweep.interval.ms
	RefillTimeout    time.Duration // remote.log.refill.timeout.ms; negative: none
}

// RemoteValues resolves a broker's settings for tiered storage. A value that was never validated counts as the default.
func (l Layers) RemoteValues() RemoteValues {
	integer := func(name string) int64 {
		e, _ := l.BrokerSetting(name)
		if e.Validate(e.Value) != nil {
			e.Value = e.Default
		}
		n, _ := strconv.ParseInt(e.Value, 10, 64)
		return n
	}
	return RemoteValues{
		ObjectBytes:        int(integer("remote.storage.object.bytes")),
		CopyInterval:       Milliseconds(integer("remote.log.copy.interval.ms")),
		Copiers:            int(integer("remote.log.manager.copier.thread.pool.size")),
		CopyRate:           integer("remote.log.manager.copy.max.bytes.per.second"),
		Readers:            int(integer("remote.log.reader.threads")),
		FetchRate:          integer("remote.log.manager.fetch.max.bytes.per.second"),
		FetchWaitMax:       Milliseconds(integer("remote.fetch.max.wait.ms")),
		ListOffsetsTimeout: Milliseconds(integer("remote.list.offsets.request.timeout.ms")),
		LagMax:             Milliseconds(integer("remote.storage.lag.max.ms")),
		RestoreRetention:   Milliseconds(integer("remote.restore.retention.ms")),
		SweepInterval:      Milliseconds(integer("remote.sweep.interval.ms")),
		RefillTimeout:      Milliseconds(integer("remote.log.refill.timeout.ms")),
	}
}

func storeURLs() rule {
	return checked("s3:, azblob: or file:", func(value string) error {
		_, err := objstore.ParseURL(value)
		return err
	})
}

func storageLags() rule {
	return notZero(-1, "a restore point takes time; write at least 1, or -1 for no restore points", "-1 or [1,...]")
}
