package api

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// fill gives a response two of everything.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "UnknownTags" {
				fill(v.Field(i))
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0))
		fill(v.Index(1))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.String:
		v.SetString("some text")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(-1 << 6)
	default: // arrays of bytes, and floats
	}
}

// A response is never longer than its measured size; otherwise its buffer would be copied.
func TestResponseSizeIsAnUpperBound(t *testing.T) {
	for _, e := range apiTable() {
		for version := e.min; version <= e.max; version++ {
			resp := kmsg.ResponseForKey(e.key)
			fill(reflect.ValueOf(resp).Elem())
			resp.SetVersion(version)
			var w responseSize
			w.add(reflect.ValueOf(resp).Elem())
			if n := int64(len(resp.AppendTo(nil))); n > w.wire {
				t.Errorf("%s v%d has %d bytes, and was measured as %d", e.name, version, n, w.wire)
			}
		}
	}
}

func TestAnAnswerOfTheRegistryCountsAsMemory(t *testing.T) {
	const bytes = 1 << 20
	resp := kmsg.NewPtrDescribeClusterResponse()
	rest.Response{Body: make([]byte, bytes)}.Put(resp)
	var w responseSize
	w.add(reflect.ValueOf(resp).Elem())
	if hasPredictableSize(kmsg.NewPtrDescribeClusterRequest()) || w.memory < bytes || w.wire < bytes {
		t.Errorf("it is not measured, or as %+v", w)
	}
}

// The estimate that is reserved before a response is built is enough, and not far too much.
func TestResponseEstimatesHold(t *testing.T) {
	image := threeBrokers(t)
	h := New(Services{Node: 1, Image: func() *meta.Image { return image }, Others: others{}})
	// shared: the responses have one structure in common, so that only the bytes sent count.
	check := func(of kmsg.ConfigResourceType, name string, shared bool) {
		t.Helper()
		r := kmsg.NewPtrDescribeConfigsRequest()
		r.IncludeSynonyms, r.IncludeDocumentation = true, true
		for range 100 {
			one := kmsg.NewDescribeConfigsRequestResource()
			one.ResourceType, one.ResourceName = of, name
			r.Resources = append(r.Resources, one)
		}
		c := h.newCall(&server.Request{Version: r.GetVersion()})
		resp, err := h.describeConfigs(t.Context(), c, r)
		require.NoError(t, err)
		var w responseSize
		w.add(reflect.ValueOf(resp).Elem())
		if shared {
			w.memory = 0
		}
		if is, expected := w.memory+w.wire, c.estimateResponseBytes(r); is > expected || is < expected/4 {
			t.Errorf("settings of type %d take %d bytes, and %d were expected", of, is, expected)
		}
	}
	check(kmsg.ConfigResourceTypeBroker, "1", false)
	check(kmsg.ConfigResourceTypeTopic, "t", true)
	own := &meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "t"}, Name: "retention.ms", Value: "1"}
	var err error
	if image, err = image.After([]meta.Record{own}, 2); err != nil {
		t.Fatal(err)
	}
	check(kmsg.ConfigResourceTypeTopic, "t", false)
	topic := image.Topics.ByName("t")
	for _, partitions := range []int{1, 1000} {
		wide := *topic
		wide.Partitions = make([]meta.Partition, partitions)
		for i := range wide.Partitions {
			wide.Partitions[i] = topic.Partitions[0]
		}
		v := metadataView{image: image, request: kmsg.NewPtrMetadataRequest()}
		described := v.describeTopic(&wide)
		var w responseSize
		w.add(reflect.ValueOf(described))
		if is, expected := w.memory+w.wire, topicMetadataBytes(&wide); is > expected || is < expected/8 {
			t.Errorf("metadata of %d partitions takes %d bytes, and %d were expected", partitions, is, expected)
		}
	}
}

func TestProducersCountAsOftenAsTheirPartitionIsNamed(t *testing.T) {
	const producerCount, repetitions = 100, 50
	h := benchHandler(t, vfs.NewMem())
	c := h.newCall(&server.Request{})
	p, err := c.partition(topicPartition("b", 0))
	require.NoError(t, err)
	for id := range model.ProducerID(producerCount) {
		batch := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: id}})
		batch.Append(model.TimestampOf(time.Now()), nil, nil)
		_, err := p.Append(batch.Build(), partition.Append{Origin: producers.FromClient, Epoch: model.NoLeaderEpoch})
		require.NoError(t, err)
	}
	r := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "b", Partitions: make([]int32, repetitions)}}}
	resp, err := h.describeProducers(t.Context(), c, r)
	require.NoError(t, err)
	var w responseSize
	w.add(reflect.ValueOf(resp).Elem())
	if is, expected := w.memory+w.wire, c.estimateResponseBytes(r); is > expected || is < expected/4 {
		t.Errorf("the producers take %d bytes, and %d were expected", is, expected)
	}
}
