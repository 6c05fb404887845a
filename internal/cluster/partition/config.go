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
	values.HeldBytesMax = heldBytesMax(h.options.HeldBytesMax, layers)
	return values, err
}

// heldBytesMax returns how much of a batch may be in memory in one piece. derived is what the node's memory allows, or 0 for no limit.
// A larger size that is set for the node replaces it. That of a topic does not, since a tenant may have set it.
func heldBytesMax(derived int64, layers settings.Layers) int64 {
	for _, name := range [...]string{"max.decompressed.message.bytes", "message.max.bytes"} {
		if setting, _ := layers.BrokerSetting(name); derived > 0 && setting.Source != settings.FromDefault {
			size, _ := strconv.ParseInt(setting.Value, 10, 64) // it was checked when it was set
			derived = max(derived, size)
		}
	}
	return derived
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
