package observer

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// talk is a request with its response.
type talk struct {
	version int16
	req     kmsg.Request
	resp    kmsg.Response
	client  string
}

func (k talk) request(id int32) []byte {
	k.req.SetVersion(k.version)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID(k.client)).AppendRequest(nil, k.req, id)
}

func (k talk) response(id int32) []byte {
	k.resp.SetVersion(k.version)
	body := binary.BigEndian.AppendUint32(nil, uint32(id))
	if k.resp.IsFlexible() {
		body = append(body, 0)
	}
	return framed(k.resp.AppendTo(body))
}

func framed(body []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

// rulesOf returns the rules that some talks on one connection violate.
func rulesOf(o *Observer, talks ...talk) (rules []Rule) {
	c := o.NewConnection()
	for i, k := range talks {
		c.Sent(k.request(int32(i)))
		c.Received(k.response(int32(i)))
	}
	for _, f := range o.Findings() {
		rules = append(rules, f.Rule)
	}
	return rules
}

// answer has an API's answer with a code in its usual place.
func answer(key kmsg.Key, version int16, code *kerr.Error) talk {
	k := talk{version: version, req: key.Request(), resp: key.Response()}
	switch resp := k.resp.(type) {
	case *kmsg.ListOffsetsResponse:
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: code.Code}}}}
	case *kmsg.OffsetFetchResponse:
		resp.Topics = []kmsg.OffsetFetchResponseTopic{{Partitions: []kmsg.OffsetFetchResponseTopicPartition{{ErrorCode: code.Code}}}}
		resp.Groups = []kmsg.OffsetFetchResponseGroup{{Topics: []kmsg.OffsetFetchResponseGroupTopic{{
			Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{ErrorCode: code.Code}},
		}}}}
	case *kmsg.EndTxnResponse:
		resp.ErrorCode = code.Code
	case *kmsg.CreateTopicsResponse:
		resp.Topics = []kmsg.CreateTopicsResponseTopic{{ErrorCode: code.Code}}
	case *kmsg.LeaveGroupResponse:
		resp.Members = []kmsg.LeaveGroupResponseMember{{ErrorCode: code.Code}}
	case *kmsg.FindCoordinatorResponse:
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{ErrorCode: code.Code}}
	case *kmsg.ShareFetchResponse:
		resp.Topics = []kmsg.ShareFetchResponseTopic{{Partitions: []kmsg.ShareFetchResponseTopicPartition{{AcknowledgeErrorCode: code.Code}}}}
	}
	return k
}

func produced(version, code int16, offset int64, leader int32) talk {
	p := kmsg.NewProduceResponseTopicPartition()
	p.ErrorCode, p.BaseOffset, p.CurrentLeader.LeaderID = code, offset, leader
	return talk{version: version, req: &kmsg.ProduceRequest{Acks: -1},
		resp: &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{p}}}}}
}

// described is Metadata of a partition whose replicas 1 and 2 are in sync.
func described(leader int32, code int16, brokers ...int32) talk {
	resp := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{
		Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader, ErrorCode: code, ISR: []int32{1, 2}}},
	}}}
	for _, id := range brokers {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id})
	}
	return talk{version: 12, req: kmsg.NewPtrMetadataRequest(), resp: resp}
}

// fetch is a fetch of one partition.
type fetch struct {
	*talk
	req   *kmsg.FetchRequest
	resp  *kmsg.FetchResponse
	asked *kmsg.FetchRequestTopicPartition
	got   *kmsg.FetchResponseTopicPartition
}

type change func(fetch)

// fetched is a fetch from an offset, in epoch 5, of a log with the offsets 10 to 19. Without changes it gets nothing.
func fetched(version int16, offset int64, changes ...change) talk {
	req, resp := kmsg.NewPtrFetchRequest(), kmsg.NewPtrFetchResponse()
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
	resp.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{kmsg.NewFetchResponseTopicPartition()}}}
	f := fetch{&talk{version: version, req: req, resp: resp}, req, resp, &req.Topics[0].Partitions[0], &resp.Topics[0].Partitions[0]}
	f.asked.FetchOffset, f.asked.CurrentLeaderEpoch = offset, 5
	f.got.LogStartOffset, f.got.LastStableOffset, f.got.HighWatermark = 10, 15, 20
	for _, c := range changes {
		c(f)
	}
	return *f.talk
}

func refused(code *kerr.Error) change { return func(f fetch) { f.got.ErrorCode = code.Code } }
func after(epoch int32) change        { return func(f fetch) { f.asked.LastFetchedEpoch = epoch } }
func hinted(f fetch)                  { f.got.CurrentLeader.LeaderID = 2 }
func redirected(f fetch)              { f.got.PreferredReadReplica = 2 }
func throttled(f fetch)               { f.resp.ThrottleMillis = 1 }
func committed(f fetch)               { f.req.IsolationLevel = 1 }
func inSession(f fetch)               { f.req.SessionID, f.req.SessionEpoch = 7, 1 }
func by(client string) change         { return func(f fetch) { f.client = client } }
func tagged(tag uint32) change        { return func(f fetch) { f.req.UnknownTags.Set(tag, nil) } }

func diverging(epoch int32, end int64) change {
	return func(f fetch) { f.got.DivergingEpoch.Epoch, f.got.DivergingEpoch.EndOffset = epoch, end }
}

// with adds a batch for each letter: r has a record, e is empty, m is an emptied marker, and t is truncated.
func with(batches string) change {
	return func(f fetch) {
		for _, kind := range batches {
			builder := record.NewBuilder(record.BuildOptions{})
			builder.Append(model.Timestamp(1), nil, []byte("value"))
			b := builder.Build()
			switch kind {
			case 'e':
				b = b.WithoutRecords()
			case 'm':
				const attributesLowByte, control = 22, 0x20
				b = b.WithoutRecords()
				b[attributesLowByte] |= control
			case 't':
				b = b[:len(b)-1]
			}
			f.got.RecordBatches = append(f.got.RecordBatches, b...)
		}
	}
}

func TestEachRuleTellsAnAnswerFromTheNearestHarmlessOne(t *testing.T) {
	notLeader, noLeader := kerr.NotLeaderForPartition, kerr.LeaderNotAvailable.Code
	failed := func(version int16, code *kerr.Error) talk { return produced(version, code.Code, -1, -1) }
	for name, c := range map[string]struct {
		rule      Rule
		bad, good talk
	}{
		"duplicate":        {ForeignCode, failed(13, kerr.DuplicateSequenceNumber), failed(13, kerr.OutOfOrderSequenceNumber)},
		"produce, storage": {ForeignCode, failed(3, kerr.KafkaStorageError), failed(4, kerr.KafkaStorageError)},
		"kept code":        {ForeignCode, fetched(12, 10, refused(kerr.PolicyViolation)), failed(12, kerr.PolicyViolation)},
		"kept up to v7":    {ForeignCode, answer(kmsg.OffsetFetch, 8, kerr.NotCoordinator), answer(kmsg.OffsetFetch, 7, kerr.NotCoordinator)},
		"fetch, storage":   {ForeignCode, fetched(5, 10, refused(kerr.KafkaStorageError)), fetched(6, 10, refused(kerr.KafkaStorageError))},
		"follower":         {ForeignCode, fetched(12, 30, refused(kerr.OffsetNotAvailable)), fetched(12, 30, refused(kerr.OffsetOutOfRange))},
		"new leader":       {ForeignCode, answer(kmsg.ListOffsets, 4, kerr.OffsetNotAvailable), answer(kmsg.ListOffsets, 5, kerr.OffsetNotAvailable)},
		"fenced":           {ForeignCode, answer(kmsg.EndTxn, 1, kerr.ProducerFenced), answer(kmsg.EndTxn, 2, kerr.ProducerFenced)},
		"old epoch":        {ForeignCode, answer(kmsg.EndTxn, 2, kerr.InvalidProducerEpoch), answer(kmsg.EndTxn, 1, kerr.InvalidProducerEpoch)},
		"server error":     {ForeignCode, answer(kmsg.EndTxn, 5, kerr.MessageTooLarge), answer(kmsg.EndTxn, 5, kerr.UnknownServerError)},
		"admin API":        {ForeignCode, answer(kmsg.EndTxn, 5, kerr.NotController), answer(kmsg.CreateTopics, 5, kerr.NotController)},
		"member":           {ForeignCode, answer(kmsg.LeaveGroup, 5, kerr.NotCoordinator), answer(kmsg.LeaveGroup, 5, kerr.UnknownMemberID)},
		"key": {ForeignCode, answer(kmsg.FindCoordinator, 4, kerr.NotCoordinator),
			answer(kmsg.FindCoordinator, 4, kerr.CoordinatorNotAvailable)},
		"acknowledgement": {ForeignCode, answer(kmsg.ShareFetch, 1, kerr.OffsetNotAvailable), answer(kmsg.ShareFetch, 1, kerr.InvalidRecordState)},

		"no brokers":       {NoBrokers, described(-1, noLeader), described(-1, noLeader, 3)},
		"unlisted":         {UnlistedLeader, described(1, 0, 2), described(1, 0, 1)},
		"no leader, fine":  {LeaderAndCode, described(-1, 0, 1), described(-1, kerr.ListenerNotFound.Code, 1)},
		"leader, and none": {LeaderAndCode, described(1, noLeader, 1), described(-1, noLeader, 1)},

		"no offset":            {NoOffset, produced(13, 0, -1, -1), produced(13, 0, 0, -1)},
		"produce hint, early":  {ForeignHint, produced(9, notLeader.Code, -1, 2), produced(10, notLeader.Code, -1, 2)},
		"produce hint, reason": {ForeignHint, produced(10, kerr.RequestTimedOut.Code, -1, 2), failed(10, kerr.RequestTimedOut)},
		"fetch hint, early":    {ForeignHint, fetched(15, 10, refused(notLeader), hinted), fetched(16, 10, refused(notLeader), hinted)},
		"fetch hint, reason":   {ForeignHint, fetched(16, 20, hinted), fetched(16, 20, refused(kerr.FencedLeaderEpoch), hinted)},

		"redirect, below":  {RedirectOutside, fetched(11, 9, redirected), fetched(11, 10, redirected)},
		"redirect, beyond": {RedirectOutside, fetched(12, 21, redirected), fetched(12, 20, after(6), redirected)},
		"diverges below":   {BelowStart, fetched(12, 9, after(3), diverging(2, 8)), fetched(12, 10, after(3), diverging(2, 8))},
		"future epoch":     {UnknownLastEpoch, fetched(12, 20, after(6)), fetched(12, 20, after(5))},
		"diverges nowhere": {UnknownLastEpoch, fetched(12, 20, after(3), diverging(-1, 12)), fetched(12, 20, after(3), diverging(2, 12))},
		"gets nothing":     {UnknownLastEpoch, fetched(12, 12, after(3)), fetched(12, 12, after(3), with("r"))},
		"throttled":        {UnknownLastEpoch, fetched(12, 12, after(3)), fetched(12, 12, after(3), throttled)},
		"not stable":       {UnknownLastEpoch, fetched(12, 14, after(3), committed), fetched(12, 15, after(3), committed)},

		"last batch":     {EmptyBatch, fetched(10, 10, with("re")), fetched(11, 10, with("re"))},
		"session":        {EmptyBatch, fetched(10, 10, with("e")), fetched(10, 10, with("e"), inSession)},
		"emptied marker": {EmptyBatch, fetched(10, 10, with("mr")), fetched(11, 10, with("mr"))},
		"before records": {EmptyBatch, fetched(13, 10, with("er")), fetched(13, 10, with("et"))},
		"two in a row":   {EmptyBatch, fetched(13, 10, with("ree")), fetched(13, 10, with("rme"))},
		"own reader":     {EmptyBatch, fetched(13, 10, with("ee"), by("chronik-app")), fetched(13, 10, with("ee"), by("chronik-mirror"))},
		"extension":      {BelowStart, fetched(13, 9, tagged(9)), fetched(13, 9, tagged(extension.UnpacedFetchTag))},
	} {
		if got := rulesOf(new(Observer), c.bad); !slices.Equal(got, []Rule{c.rule}) {
			t.Errorf("%s: found %q, want %q", name, got, c.rule)
		}
		if got := rulesOf(new(Observer), c.good); got != nil {
			t.Errorf("%s: found %q in the harmless answer", name, got)
		}
	}
}

func TestNoLeaderCountsOnlyIfAReplicaCouldLead(t *testing.T) {
	for _, c := range []struct {
		stopped int32
		faults  bool
		brokers []int32
		found   bool
	}{
		{NoNode, false, []int32{1}, true},
		{NoNode, true, []int32{1}, false},
		{1, false, []int32{1, 2}, true},
		{1, false, []int32{1, 3}, false},
	} {
		var o Observer
		o.ExpectLeaders(c.stopped)
		if c.faults {
			o.ExpectFaults()
		}
		if got := rulesOf(&o, described(-1, kerr.LeaderNotAvailable.Code, c.brokers...)); slices.Contains(got, NoLeader) != c.found {
			t.Errorf("%+v: found %q", c, got)
		}
	}
}

func TestAFetchSessionRemembersTheOffset(t *testing.T) {
	unchanged := func(f fetch) { f.req.Topics = nil }
	for offset, want := range map[int64][]Rule{9: {RedirectOutside}, 10: nil} {
		first := fetched(12, offset, func(f fetch) { f.got.LogStartOffset = 0 })
		if got := rulesOf(new(Observer), first, fetched(12, 0, inSession, unchanged, redirected)); !slices.Equal(got, want) {
			t.Errorf("from %d: found %q, want %q", offset, got, want)
		}
	}
}

func TestATruncatedResponseIsUnreadable(t *testing.T) {
	var o Observer
	k, c := produced(13, 0, 0, -1), o.NewConnection()
	c.Sent(k.request(1))
	c.Received(framed(k.response(1)[4:12]))
	if found := o.Findings(); len(found) != 1 || found[0].Rule != Unreadable {
		t.Errorf("found %v", found)
	}
}

// Requests are pipelined, one has no response, and the responses arrive byte by byte.
func TestAWrappedConnectionPairsResponsesWithTheirRequests(t *testing.T) {
	bad, good, unanswered := produced(9, kerr.DuplicateSequenceNumber.Code, -1, -1), described(1, 0, 1), produced(9, 0, 0, -1)
	unanswered.req = &kmsg.ProduceRequest{Acks: 0}
	requests := slices.Concat(bad.request(1), unanswered.request(2), good.request(3), bad.request(4))
	responses := slices.Concat(bad.response(1), good.response(3), bad.response(4))
	client, broker := net.Pipe()
	go func() {
		defer broker.Close()
		io.CopyN(io.Discard, broker, int64(len(requests)))
		for b := range slices.Chunk(responses, 1) {
			broker.Write(b)
		}
	}()
	var o Observer
	conn := o.Wrap(client)
	conn.Write(requests)
	if got, err := io.ReadAll(conn); err != nil || !slices.Equal(got, responses) {
		t.Errorf("read %x, %v", got, err)
	}
	found := o.Findings()
	if len(found) != 1 || !strings.Contains(found[0].String(), "2 × Produce v9 with DUPLICATE_SEQUENCE_NUMBER") {
		t.Errorf("found %v", found)
	}
	if n, _ := o.Checked(); n != 3 {
		t.Errorf("%d responses were checked", n)
	}
}
