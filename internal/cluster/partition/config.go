package partition

import (
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// valuesOf returns the settings of a topic on this node.
func (h *host) valuesOf(image *meta.Image, topic *meta.Topic) (settings.TopicValues, error) {
	values, err := image.TopicLayers(topic, h.node, h.options.Static).TopicValues()
	values.HeldBytesMax = h.options.HeldBytesMax
	return values, err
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
