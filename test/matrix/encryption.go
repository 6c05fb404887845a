package matrix

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	records "github.com/chronik/chronik/internal/kafka/record"
)

// encrypter reads a client's requests, and changes their records as a proxy does that encrypts them: each attempt gets other values
// and another header, and keeps its keys and timestamps. A value only gains a suffix, so that nothing need be decrypted.
type encrypter struct {
	client  io.Reader
	request bytes.Reader // what is left of the current one
}

func (e *encrypter) Read(p []byte) (int, error) {
	if e.request.Len() == 0 {
		var size uint32
		if err := binary.Read(e.client, binary.BigEndian, &size); err != nil {
			return 0, err
		}
		frame := make([]byte, size)
		if _, err := io.ReadFull(e.client, frame); err != nil {
			return 0, err
		}
		frame, err := encryptRequest(frame)
		if err != nil {
			return 0, err
		}
		e.request.Reset(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	}
	return e.request.Read(p)
}

func encryptRequest(frame []byte) (_ []byte, err error) {
	header := kbin.Reader{Src: frame}
	if header.Int16() != kmsg.Produce.Int16() {
		return frame, nil
	}
	request := kmsg.ProduceRequest{Version: header.Int16()}
	header.Int32()          // the correlation id
	header.NullableString() // the client id
	if request.IsFlexible() {
		kmsg.SkipTags(&header)
	}
	if err := request.ReadFrom(header.Src); err != nil {
		return nil, err
	}
	for _, topic := range request.Topics {
		for i, p := range topic.Partitions {
			if topic.Partitions[i].Records, err = encryptBatch(p.Records); err != nil {
				return nil, err
			}
		}
	}
	return request.AppendTo(slices.Clone(frame[:len(frame)-len(header.Src)])), nil
}

func encryptBatch(plain records.Batch) ([]byte, error) {
	builder := records.NewBuilder(records.OptionsOf(plain))
	err := plain.EachRecord(records.Limits{}, func(r records.Record) error {
		nonce := []byte("~" + rand.Text())
		builder.Append(r.Timestamp, r.Key, slices.Concat(r.Value, nonce), records.Header{Key: "nonce", Value: nonce})
		return nil
	})
	if err != nil {
		return nil, err
	}
	return builder.Build(), nil
}
