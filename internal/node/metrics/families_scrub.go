package metrics

import "github.com/chronik/chronik/internal/log/storage"

// scrubFamilies are the metrics of the background check.
func scrubFamilies() []family {
	return []family{
		{
			name: "chronik_log_dir_scrub_bytes_total", kind: counter, labels: []string{"dir"},
			help:    "Bytes that the background check has read back from the disk (log.scrub.bytes.per.second).",
			collect: eachLogDir(func(d *logDirUsage) float64 { return float64(d.scrubbed.Bytes) }),
		},
		{
			name: "chronik_log_dir_scrub_damage_total", kind: counter, labels: []string{"dir"},
			help:    "Times that the background check has found a log damaged. One that is not repaired counts again in each pass.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return float64(d.scrubbed.Damaged) }),
		},
		{
			name: "chronik_log_dir_scrub_completed_timestamp_seconds", kind: gauge, labels: []string{"dir"},
			help:    "When the background check last finished a pass over all logs, in Unix time; 0 if that is unknown.",
			collect: eachLogDir(func(d *logDirUsage) float64 { return float64(max(d.scrubbed.Completed.Unix(), 0)) }),
		},
	}
}

func (d *LogDir) scrubStats() storage.ScrubStats {
	if d.Scrubbed == nil {
		return storage.ScrubStats{}
	}
	return d.Scrubbed()
}
