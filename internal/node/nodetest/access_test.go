package nodetest_test

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// aclBroker has an authorizer. Clients of its first listener are User:ANONYMOUS, who has only
// what a test grants. It has the topics x and y, and groups and transactions of the same names.
type aclBroker struct {
	*brokertest.Broker
	root *testclient.Client // a super user
	x    [16]byte           // the topic's id
}

func startACLBroker(t *testing.T) *aclBroker {
	t.Helper()
	return startTieredACLBroker(t, nil)
}

func startTieredACLBroker(t *testing.T, store objstore.Store) *aclBroker {
	t.Helper()
	inner := "127.0.0.1:" + brokertest.FreePort(t)
	b := &aclBroker{Broker: brokertest.StartTiered(t, t.TempDir(), store, "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://"+inner,
		"sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers+` user_root="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root",
		"offsets.topic.num.partitions=1", "auto.create.topics.enable=true")}
	login := kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism())
	b.root = brokertest.Client(t, inner, login)
	ctx, admin := brokertest.Context(t), b.root.Admin
	b.x = b.root.CreateTopic("x", 1, 1)
	b.root.CreateTopic("y", 1, 1)
	var offsets kadm.Offsets
	offsets.AddOffset("x", 0, 0, -1)
	offsets.AddOffset("y", 0, 0, -1)
	for _, name := range []string{"x", "y"} {
		producer := brokertest.Client(t, inner, login, kgo.TransactionalID(name))
		require.NoError(t, errors.Join(admin.CommitAllOffsets(ctx, name, offsets), producer.BeginTransaction()))
		producer.Send(&kgo.Record{Topic: "x"}, &kgo.Record{Topic: "y"})
	}
	return b
}

func (g grant) creation(name string) kmsg.CreateACLsRequestCreation {
	if g.on == acl.Cluster {
		name = acl.ClusterName
	}
	return kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceType(g.on), ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ANONYMOUS", Host: "127.0.0.1", Operation: kmsg.ACLOperation(g.op), PermissionType: kmsg.ACLPermissionTypeAllow,
	}
}

// grantOnly replaces all ACLs.
func (b *aclBroker) grantOnly(name string, grants ...grant) {
	b.T.Helper()
	create := new(kmsg.CreateACLsRequest)
	for _, g := range grants {
		create.Creations = append(create.Creations, g.creation(name))
	}
	all := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1,
		PermissionType: 1}}}
	for _, r := range []kmsg.Request{all, create} {
		if resp, err := b.root.Request(brokertest.Context(b.T), r); err != nil || len(fieldsOf[int16](resp, "ErrorCode")) > 0 {
			b.T.Fatalf("%+v, %v", resp, err)
		}
	}
}

// deniedIn returns the resource type for which a response has an authorization error, or 0.
func deniedIn(resp kmsg.Response) (on acl.ResourceType) {
	for _, code := range fieldsOf[int16](resp, "ErrorCode") {
		on = max(on, map[int16]acl.ResourceType{
			kerr.TopicAuthorizationFailed.Code: acl.Topic, kerr.GroupAuthorizationFailed.Code: acl.Group,
			kerr.ClusterAuthorizationFailed.Code: acl.Cluster, kerr.TransactionalIDAuthorizationFailed.Code: acl.TransactionalID,
		}[code])
	}
	return on
}

// Each version of each API is sent with each of its rights missing, and then with just those.
func TestEveryAPIAsksForItsRights(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	table := accessTable(b.x, b.transactionalBatch())
	served := make(map[int16]kmsg.ApiVersionsResponseApiKey)
	for _, api := range b.Raw(t).Ask(kmsg.NewPtrApiVersionsRequest()).(*kmsg.ApiVersionsResponse).ApiKeys {
		if api.ApiKey == kmsg.Produce.Int16() {
			api.MinVersion = 3 // older ones are only listed
		}
		served[api.ApiKey] = api
		if !slices.ContainsFunc(table, func(a access) bool { return a.request.Key() == api.ApiKey }) {
			t.Errorf("%s has no row in accessTable", kmsg.NameForKey(api.ApiKey))
		}
	}
	for _, row := range table {
		raw, api := b.Raw(t), served[row.request.Key()]
		try := func(grants []grant, want acl.ResourceType) {
			b.grantOnly("x", grants...)
			for v := max(api.MinVersion, row.from); v <= cmp.Or(row.until, api.MaxVersion); v++ {
				row.request.SetVersion(v)
				if resp := raw.Ask(row.request); deniedIn(resp) != want {
					t.Errorf("%T v%d with %v: %+v", row.request, v, grants, resp)
				}
			}
		}
		for i, missing := range row.needs {
			try(slices.Delete(slices.Clone(row.needs), i, i+1), missing.on)
		}
		try(row.needs, 0)
	}
}

func TestListsOmitUnauthorizedResources(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	b.grantOnly("x", grant{acl.Read, acl.Topic}, grant{acl.Read, acl.Group}, grant{acl.Write, acl.TransactionalID})
	raw := b.Raw(t)
	metadata := &kmsg.MetadataRequest{Version: 12, IncludeTopicAuthorizedOperations: true}
	for r, field := range map[kmsg.Request]string{
		metadata: "Topic",
		kmsg.NewPtrDescribeTopicPartitionsRequest():                        "Topic",
		&kmsg.OffsetFetchRequest{Version: 7, Group: "x"}:                   "Topic",
		&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}: "Topic",
		&kmsg.ListGroupsRequest{}:                                          "Group",
		&kmsg.ListTransactionsRequest{}:                                    "TransactionalID",
	} {
		if names := fieldsOf[string](raw.Ask(r), field); !slices.Equal(names, []string{"x"}) {
			t.Errorf("%T shows %q", r, names)
		}
	}
	for _, r := range []kmsg.Request{metadata,
		&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{"x"}, IncludeAuthorizedOperations: true}} {
		if sets := fieldsOf[int32](raw.Ask(r), "AuthorizedOperations"); !slices.Contains(sets, 1<<acl.Read|1<<acl.Describe) {
			t.Errorf("%T: the authorized operations are %b", r, sets)
		}
	}
}

func TestCreatingATopicByAskingTakesTheRight(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	ask := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true,
		Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}
	describe, create := grant{acl.Describe, acl.Topic}, grant{acl.Create, acl.Cluster}
	for _, grants := range [][]grant{{}, {create}, {describe}, {describe, create}} {
		b.grantOnly("new", grants...)
		resp := b.Raw(t).Ask(ask).(*kmsg.MetadataResponse)
		if created := len(resp.Topics[0].Partitions) > 0; created != (len(grants) == 2) || !created && deniedIn(resp) != acl.Topic {
			t.Errorf("with %v: %+v", grants, resp.Topics)
		}
	}
}

func TestARightEndsWithinAFetchSession(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	b.grantOnly("x", grant{acl.Read, acl.Topic})
	raw := b.Raw(t)
	opened := raw.Ask(fetchAllOf("x")).(*kmsg.FetchResponse)
	b.grantOnly("x")
	if resp := raw.Ask(&kmsg.FetchRequest{Version: 11, SessionID: opened.SessionID, SessionEpoch: 1}); deniedIn(opened) != 0 ||
		deniedIn(resp) != acl.Topic {
		t.Errorf("with the right %+v, and without %+v", opened, resp)
	}
}

func TestNoSessionKeepsManyDeniedPartitions(t *testing.T) {
	t.Parallel()
	fetch := fetchAllOf("x")
	for i := range 1000 {
		fetch.Topics = append(fetch.Topics, fetchAllOf(strconv.Itoa(i)).Topics...)
	}
	raw := startACLBroker(t).Raw(t)
	next := &kmsg.FetchRequest{Version: 11, SessionID: raw.Ask(fetch).(*kmsg.FetchResponse).SessionID, SessionEpoch: 1}
	if resp := raw.Ask(next).(*kmsg.FetchResponse); resp.ErrorCode != kerr.FetchSessionIDNotFound.Code {
		t.Errorf("error %d, %d topics", resp.ErrorCode, len(resp.Topics))
	}
}

func TestATransactionalBatchNeedsItsID(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	if resp := b.Raw(t).Ask(brokertest.ProduceBatchTo("x", b.transactionalBatch())); deniedIn(resp) != acl.TransactionalID {
		t.Errorf("%+v", resp)
	}
}

// transactionalBatch grants all on the topic x, and returns a batch of a transaction that is open
// there. The partition would take it without asking the coordinator.
func (b *aclBroker) transactionalBatch() []byte {
	b.T.Helper()
	b.grantOnly("x", grant{acl.All, acl.Topic})
	batch, _, err := record.Split(fieldsOf[[]byte](b.Raw(b.T).Ask(fetchAllOf("x")), "RecordBatches")[0])
	require.NoError(b.T, err)
	return batch
}

func TestARunningNodeWithoutAnAuthorizerEnforcesTheFirstACL(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2},
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	c.Settings = []string{brokertest.ClusterSecret}
	c.Start(3)
	admin := c.Client()
	admin.CreateTopic("salaries", 1, 1)
	listedAt3 := func() error {
		m, err := kmsg.NewPtrMetadataRequest().RequestWith(brokertest.Context(t), admin.Broker(3))
		if err == nil && len(m.Topics) == 0 {
			err = errors.New("node 3 lists no topic")
		}
		return err
	}
	require.Eventually(t, listedAt3)

	create := kmsg.NewPtrCreateACLsRequest()
	create.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "other", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:bob", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	_, err := create.RequestWith(brokertest.Context(t), admin.Broker(1))
	require.NoError(t, err)
	require.Eventually(t, func() error {
		if err := listedAt3(); err == nil || err.Error() != "node 3 lists no topic" {
			return errors.Join(errors.New("node 3 does not hide the topic"), err)
		}
		return nil
	})
}
