package nodetest_test

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// These tests are of the API versions that Kafka 4.0 has removed (KIP-896).

// wantErrors fails the test unless a response has exactly these errors.
func wantErrors(t *testing.T, resp kmsg.Response, want ...*kerr.Error) {
	t.Helper()
	got := fieldsOf[int16](resp, "ErrorCode")
	if !slices.EqualFunc(got, want, func(code int16, err *kerr.Error) bool { return code == err.Code }) {
		t.Errorf("%T v%d has the codes %v, want %v", resp, resp.GetVersion(), got, want)
	}
}

func TestEveryAPIOfKafka21IsListedFromVersion0(t *testing.T) {
	t.Parallel()
	resp := brokertest.Start(t, t.TempDir()).Raw(t).Ask(kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse)
	for _, api := range resp.ApiKeys {
		var want int16
		if api.ApiKey == kmsg.Fetch.Int16() {
			want = 4
		}
		if kversion.V2_1_0().HasKey(api.ApiKey) && api.MinVersion != want {
			t.Errorf("%s is listed from v%d, want v%d", kmsg.NameForKey(api.ApiKey), api.MinVersion, want)
		}
	}
}

func TestTopicsAreManagedInTheOldestVersions(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	c := b.Raw(t)
	create := func(version int16, validateOnly bool) kmsg.Response {
		return c.Ask(&kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: 10_000, ValidateOnly: validateOnly,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: 2, ReplicationFactor: 1,
				Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("86400000")}}}}})
	}
	wantErrors(t, create(1, true))
	wantErrors(t, create(0, false))
	wantErrors(t, create(0, false), kerr.TopicAlreadyExists)
	if messages := fieldsOf[string](create(1, false), "ErrorMessage"); len(messages) != 1 || !strings.Contains(messages[0], "exists") {
		t.Errorf("v1 has the messages %q", messages)
	}

	configs := c.Ask(&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t", ConfigNames: []string{"retention.ms", "cleanup.policy"}},
	}}).(*kmsg.DescribeConfigsResponse).Resources[0].Configs
	if len(configs) != 2 || slices.ContainsFunc(configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		return c.IsDefault != (c.Name == "cleanup.policy") || !c.IsDefault && *c.Value != "86400000"
	}) {
		t.Errorf("settings: %+v", configs)
	}

	require.NoError(t, kerr.ErrorForCode(brokertest.ProduceTo(c, "t", brokertest.GoodBatch(record.CodecNone, []byte("v"))).ErrorCode))
	dir := c.Ask(&kmsg.DescribeLogDirsRequest{}).(*kmsg.DescribeLogDirsResponse).Dirs[0]
	if len(dir.Topics) != 1 || len(dir.Topics[0].Partitions) != 2 || dir.Topics[0].Partitions[0].Size == 0 {
		t.Errorf("log directory: %+v", dir)
	}
	moveTo := func(dir string) kmsg.Response {
		return c.Ask(&kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
			{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0}}}}}})
	}
	wantErrors(t, moveTo(dir.Dir))
	wantErrors(t, moveTo("/no/such"), kerr.LogDirNotFound)

	epoch := int32(b.Image().Topics.ByName("t").Partitions[0].LeaderEpoch)
	for version, wantEpoch := range []int32{-1, epoch} {
		got := c.Ask(&kmsg.OffsetForLeaderEpochRequest{Version: int16(version), Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{LeaderEpoch: epoch}}},
		}}).(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		if got.ErrorCode != 0 || got.EndOffset != 1 || got.LeaderEpoch != wantEpoch {
			t.Errorf("OffsetForLeaderEpoch v%d: %+v", version, got)
		}
	}

	remove := &kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}, TimeoutMillis: 10_000}
	wantErrors(t, c.Ask(remove))
	wantErrors(t, c.Ask(remove), kerr.UnknownTopicOrPartition)
}

func TestDisabledDeletionHasACodeThatTheVersionKnows(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, t.TempDir(), "delete.topic.enable=false").Raw(t)
	for version, want := range []*kerr.Error{kerr.InvalidRequest, kerr.InvalidRequest, kerr.InvalidRequest, kerr.TopicDeletionDisabled} {
		wantErrors(t, c.Ask(&kmsg.DeleteTopicsRequest{Version: int16(version), TopicNames: []string{"t"}}), want)
	}
}

func TestListOffsetsV0ListsSegments(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "log.retention.ms=-1")
	b.Client().CreateTopic("t", 1, 1, "segment.bytes=1048576")
	admin := b.Client().Admin
	c := b.Raw(t)
	ask := func(timestamp int64, count int32) *kmsg.ListOffsetsResponse {
		asked := kmsg.ListOffsetsRequestTopicPartition{Timestamp: timestamp, MaxNumOffsets: count}
		return c.Ask(&kmsg.ListOffsetsRequest{ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
			{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{asked, asked}}}}).(*kmsg.ListOffsetsResponse)
	}
	f := func(timestamp int64, count int32, want ...int64) {
		t.Helper()
		for _, got := range ask(timestamp, count).Topics[0].Partitions {
			if got.ErrorCode != 0 || !slices.Equal(got.OldStyleOffsets, want) {
				t.Errorf("%d offsets at %d: %+v, want %v", count, timestamp, got, want)
			}
		}
	}
	f(-1, 1, 0)
	f(-1, 5, 0)
	f(-2, 1, 0)
	f(100, 1)

	for _, ts := range []model.Timestamp{100, 300, 200} { // each batch fills a segment
		builder := record.NewBuilder(record.BuildOptions{})
		builder.Append(ts, nil, make([]byte, 600<<10))
		builder.Append(ts, nil, nil)
		require.NoError(t, kerr.ErrorForCode(brokertest.ProduceTo(c, "t", builder.Build()).ErrorCode))
	}
	f(-1, 0)
	f(-1, 1, 6)
	f(-1, 2, 6, 4)
	f(-1, math.MaxInt32, 6, 4, 2, 0)
	f(-2, 5, 0)
	f(99, 5)
	f(100, 5, 0)
	f(299, 5, 0) // from offset 4 a client would miss the record of 300
	f(300, 2, 4, 2)
	f(math.MaxInt64, 1, 6)
	wantErrors(t, ask(-3, 1), kerr.UnsupportedVersion, kerr.UnsupportedVersion)
	wantErrors(t, ask(-1, -1), kerr.InvalidRequest, kerr.InvalidRequest)

	var start kadm.Offsets
	start.AddOffset("t", 0, 3, -1)
	_, err := admin.DeleteRecords(brokertest.Context(t), start)
	require.NoError(t, err)
	f(-2, 1, 3)
	f(-1, 5, 6, 4, 3)
}

func TestOffsetsOfVersion1ExpireByTheirOwnTime(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1", "offsets.retention.check.interval.ms=1")
	b.Client().CreateTopic("t", 3, 1)
	admin := b.Client().Admin
	_, err := admin.FetchOffsets(brokertest.Context(t), "g") // its coordinator is there
	require.NoError(t, err)
	c, now := b.Raw(t), time.Now()
	wantErrors(t, c.Ask(&kmsg.OffsetCommitRequest{Version: 1, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Partition: 0, Offset: 5, Timestamp: -1},
			{Partition: 1, Offset: 6, Timestamp: now.AddDate(0, 0, -6).UnixMilli()},
			{Partition: 2, Offset: 7, Timestamp: now.AddDate(0, 0, -8).UnixMilli()},
		}}}}))
	fetch := &kmsg.OffsetFetchRequest{Version: 1, Group: "g",
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0, 1, 2}}}}
	require.Until(t, "only the offset of eight days ago expires", func() bool {
		return slices.Equal(fieldsOf[int64](c.Ask(fetch), "Offset"), []int64{5, 6, -1})
	})
}

func TestATokensLifeInVersion0(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers+` user_ann="secret";`, "delegation.token.secret.key=of this test")
	client := b.Client(kgo.SASL(plain.Auth{User: "ann", Pass: "secret"}.AsMechanism()), kgo.MaxVersions(kversion.V1_1_0()))
	ask := func(r kmsg.Request) kmsg.Response {
		t.Helper()
		resp, err := client.Request(brokertest.Context(t), r)
		if err != nil || resp.GetVersion() != 0 {
			t.Fatalf("%+v, %v", resp, err)
		}
		wantErrors(t, resp)
		return resp
	}
	token := ask(kmsg.NewPtrCreateDelegationTokenRequest()).(*kmsg.CreateDelegationTokenResponse)
	renewed := ask(&kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC, RenewTimeMillis: 3_600_000}).(*kmsg.RenewDelegationTokenResponse)
	describe := kmsg.NewPtrDescribeDelegationTokenRequest()
	if all := ask(describe).(*kmsg.DescribeDelegationTokenResponse).TokenDetails; len(all) != 1 || all[0].PrincipalName != "ann" ||
		all[0].TokenID != token.TokenID || all[0].ExpiryTimestamp != renewed.ExpiryTimestamp ||
		renewed.ExpiryTimestamp >= token.ExpiryTimestamp {
		t.Errorf("created %+v, renewed %+v, described %+v", token, renewed, all)
	}
	ask(&kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: -1})
	if ids := fieldsOf[string](ask(describe), "TokenID"); len(ids) > 0 {
		t.Errorf("the expired token is listed: %q", ids)
	}
}

func TestACLsOfVersion0AreLiteral(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	b.grantOnly("x", grant{acl.Alter, acl.Cluster})
	c := b.Raw(t)
	prefixed := grant{acl.Write, acl.Topic}.creation("t")
	prefixed.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
	wantErrors(t, c.Ask(&kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{prefixed}}))
	wantErrors(t, c.Ask(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{grant{acl.Read, acl.Topic}.creation("t")}}))
	f := func(r kmsg.Request, want kmsg.ACLOperation) {
		t.Helper()
		if got := fieldsOf[kmsg.ACLOperation](c.Ask(r), "Operation"); !slices.Equal(got, []kmsg.ACLOperation{want}) {
			t.Errorf("%T v%d has %v, want %v", r, r.GetVersion(), got, want)
		}
	}
	describe := func(version int16, pattern kmsg.ACLResourcePatternType) kmsg.Request {
		return &kmsg.DescribeACLsRequest{Version: version, ResourceType: 2, ResourcePatternType: pattern, Operation: 1, PermissionType: 1}
	}
	f(describe(0, 0), kmsg.ACLOperationRead)
	f(describe(1, kmsg.ACLResourcePatternTypeLiteral), kmsg.ACLOperationRead)
	f(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 2, Operation: 1, PermissionType: 1}}},
		kmsg.ACLOperationRead)
	f(describe(1, kmsg.ACLResourcePatternTypeAny), kmsg.ACLOperationWrite)
}

// A client with the API versions of Kafka 0.11, the first with today's message format, produces and consumes in a group.
func TestAClientOfKafka011Works(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1")
	versions := kversion.V0_11_0()
	for key, version := range map[kmsg.Key]int16{kmsg.CreateTopics: 0, kmsg.ListOffsets: 0, kmsg.JoinGroup: 0, kmsg.OffsetCommit: 1} {
		versions.SetMaxKeyVersion(key.Int16(), version)
	}
	ctx, producer := brokertest.Context(t), b.Client(kgo.MaxVersions(versions))
	producer.CreateTopic("t", 1, 1)
	for _, value := range []string{"a", "b"} {
		producer.Send(&kgo.Record{Topic: "t", Value: []byte(value)})
		member := b.Client(kgo.MaxVersions(versions), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50*time.Millisecond))
		if got := member.ReadValues(1); !slices.Equal(got, []string{value}) {
			t.Errorf("consumed %q, want %q", got, value)
		}
		require.NoError(t, member.CommitUncommittedOffsets(ctx))
		member.Close()
	}
}

func TestUnsupportedClientsAreLoggedAndCounted(t *testing.T) {
	t.Parallel()
	var log logtest.Buffer
	served := brokertest.AdminAddresses{Handler: slog.NewTextHandler(&log, nil), Admin: make(chan string, 1)}
	b := brokertest.StartLogged(t, t.TempDir(), slog.New(served))
	admin := <-served.Admin
	b.Client().CreateTopic("t", 1, 1)

	old := bytes.Clone(brokertest.GoodBatch(record.CodecNone, []byte("v")))
	old[16] = 1
	c := b.Raw(t)
	c.Ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "lib", ClientSoftwareVersion: "1.2"})
	wantErrors(t, c.Ask(brokertest.ProduceBatchTo("t", old)), kerr.InvalidRecord)
	wantErrors(t, c.Ask(brokertest.ProduceBatchTo("t", nil)), kerr.InvalidRecord) // which is not counted
	small, large := brokertest.ProduceBatchTo("t", old), brokertest.ProduceBatchTo("t", make([]byte, 600<<10))
	small.Version, large.Version = 0, 2
	for _, r := range []kmsg.Request{small, large, &kmsg.FetchRequest{Version: 3}, &kmsg.MetadataRequest{Version: 99}} {
		c := b.Raw(t)
		c.Send(brokertest.Frame(r, 1))
		c.Closed()
	}
	wantErrors(t, c.Ask(&kmsg.OffsetCommitRequest{Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}}), kerr.UnsupportedVersion)
	wantErrors(t, c.Ask(&kmsg.OffsetFetchRequest{Group: "g", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}}),
		kerr.UnsupportedVersion)

	for cause, want := range map[string]float64{"message_format": 4, "zookeeper_offsets": 2, "version": 1} {
		if got := brokertest.Metric(t, admin, `chronik_unsupported_requests_total{cause="`+cause+`"}`); got != want {
			t.Errorf("%s is counted %v times, want %v", cause, got, want)
		}
		if n := log.Count("cause=" + cause); n != 1 {
			t.Errorf("%s is logged %d times", cause, n)
		}
	}
	const who = "cause=message_format api=Produce version=9 client_id=raw remote=127.0.0.1:"
	if !log.Has("level=WARN", who, `software="lib 1.2"`, "api_version") {
		t.Errorf("the log:\n%s", &log)
	}
	var shown host.Page
	require.NoError(t, json.Unmarshal([]byte(brokertest.Page(t, "http://"+admin+"/debug/host")), &shown))
	if u := shown.Unserved; len(u) != 3 || u[2].API != "OffsetFetch" || u[2].Software != "lib 1.2" ||
		!strings.Contains(u[2].Advice, "ZooKeeper") {
		t.Errorf("doctor gets %+v", u)
	}
}
