package partition

import (
	"strconv"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// valuesOf returns the settings of a topic on this node.
func (h *host) valuesOf(image *meta.Image, topic *meta.Topic) (settings.TopicValues, error) {
	layers := image.TopicLayers(topic, h.node, h.options.Static)
	values, err := layers.TopicValues()
	values.HeldBytesMax = heldBytesMax(h.options.HeldBytesMax, layers, &values)
	return values, err
}

// heldBytesMax returns how much of a topic's batch may be in memory in one piece. derived is what the node's memory allows
// for each of several pieces, or 0 for no limit.
//
// A topic that only checks a batch as a stream holds one piece, which may be twice as large. A size that somebody has set raises
// the limit: that of a node to any value, and that of a topic as far as for one piece, since a tenant may have set it.
func heldBytesMax(derived int64, layers settings.Layers, v *settings.TopicValues) int64 {
	if derived == 0 {
		return 0
	}
	most, onePiece := derived, 2*derived
	if !v.Compact && !v.Validation.Enabled() && v.CompressionType == "producer" {
		most = onePiece
	}
	for _, name := range [...]string{"max.decompressed.message.bytes", "max.message.bytes"} {
		setting, _ := layers.TopicSetting(name)
		for _, given := range setting.Synonyms {
			size, _ := strconv.ParseInt(given.Value, 10, 64) // it was checked when it was set
			if given.Source == settings.FromTopic {
				size = min(size, onePiece)
			}
			if given.Source != settings.FromDefault {
				most = max(most, size)
			}
		}
	}
	return most
}

// logConfig returns the settings of a topic's logs.
func logConfig(v settings.TopicValues) storage.Config {
	return storage.Config{
		SegmentBytes: v.SegmentBytes, SegmentAge: v.SegmentAge, SegmentJitter: v.SegmentJitter,
		IndexBytes: v.IndexBytes, IndexIntervalBytes: v.IndexIntervalBytes, Preallocate: v.Preallocate,
		Delete: v.Delete, Compact: v.Compact,
		RetentionBytes: v.RetentionBytes, RetentionAge: v.RetentionAge, FileDeleteDelay: v.FileDeleteDelay,
		MaxMessageBytes: v.MaxMessageBytes, MaxDecompressedBytes: v.MaxDecompressedBytes, HeldBytesMax: v.HeldBytesMax,
		FlushMessages: v.FlushMessages, FlushInterval: v.FlushInterval,
		MinCompactionLag: v.MinCompactionLag, MaxCompactionLag: v.MaxCompactionLag,
		DeleteRetention: v.DeleteRetention, MinCleanableDirtyRatio: v.MinCleanableDirtyRatio,
		LogAppendTime: v.LogAppendTime, TimestampBeforeMax: v.TimestampBeforeMax, TimestampAfterMax: v.TimestampAfterMax,
		ProducerIDExpiration: v.ProducerIDExpiration,
		ProducerIdleMin:      v.ProducerIdleMin,
		Compression:          compression(v),
	}
}

// compression returns the codec that the broker stores batches with. With "producer" it stores
// them as they come.
func compression(v settings.TopicValues) storage.Compression {
	if v.CompressionType == "producer" { // the default, for which ParseCodec would format an error at each change of a role
		return storage.Compression{}
	}
	codec, err := record.ParseCodec(v.CompressionType)
	if err != nil {
		return storage.Compression{}
	}
	return storage.Compression{Recompress: true, Codec: codec, Level: v.CompressionLevel}
}
