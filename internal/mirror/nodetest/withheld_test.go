package nodetest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// startWithUsers starts a node with ACLs, whose anonymous client is a super user. login is the address for ann, bob and carl.
func startWithUsers(t *testing.T) (_ *brokertest.Broker, login string) {
	login = "127.0.0.1:" + brokertest.FreePort(t)
	return brokertest.Start(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://"+login, "sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers+` user_ann="pw" user_bob="pw" user_carl="pw";`, "offsets.topic.num.partitions=1",
		"mirror.secret.key="+strings.Repeat("k", 32),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"), login
}

func deniedPrefix(user, prefix string) acl.Binding {
	b := allowed(user, acl.All, acl.Topic, prefix)
	b.Pattern, b.Permission = acl.Prefixed, acl.Deny
	return b
}

func TestAMirrorShowsOnlyTheNamesThatAUserMayDescribe(t *testing.T) {
	t.Parallel()
	target, login := startWithUsers(t)
	f := followedOf(t, brokertest.Start(t, t.TempDir()), target)
	f.from.CreateTopic("secret.plans", 1, 1)
	f.from.CreateTopic("secret.taken", 1, 1)
	f.mirror(model.MirrorSpec{Topics: []string{"orders", `secret\.plans`}, NoACLs: true})
	f.to.CreateTopic("secret.taken", 1, 1)
	require.NoError(t, f.mirrors.Update(f.ctx, "m", mirrorjob.Update{Topics: &[]string{"orders", `secret\..*`}}, nil))
	require.Until(t, "the topics", func() bool { s := f.status(); return len(s.Topics) == 2 && hasLeftOut(s.LeftOut, "secret.taken") })
	f.createACLs(target,
		allowed("ann", acl.Describe, acl.Cluster, acl.ClusterName), allowed("ann", acl.Read, acl.Topic, "orders"),
		allowed("bob", acl.Alter, acl.Cluster, acl.ClusterName), deniedPrefix("bob", "secret."),
		allowed("carl", acl.Alter, acl.Cluster, acl.ClusterName))

	for user, sees := range map[string]bool{"ann": false, "bob": false, "carl": true} {
		client := brokertest.Client(t, login, kgo.SASL(plain.Auth{User: user, Pass: "pw"}.AsMechanism()))
		status, err := mirrors.Client{Cluster: client}.Status(f.ctx, "m")
		require.NoError(t, err)
		if len(status.Topics) != 2 || status.Topics[0].Name != "orders" || len(status.LeftOut) == 0 {
			t.Errorf("%s is not told of all that the mirror has: %+v", user, status)
		}
		described, err := nodeinfo.Request{Changes: 100}.Encode().RequestWith(f.ctx, client)
		require.NoError(t, err)
		changes := nodeinfo.ParseReport(described)
		for _, shown := range []any{status, changes} {
			if text, _ := json.Marshal(shown); strings.Contains(string(text), "secret") != sees {
				t.Errorf("%s gets %s", user, text)
			}
		}
		if user == "ann" {
			continue
		}
		_, err = mirrors.Client{Cluster: client}.Run(f.ctx, mirrorjob.Request{Mirror: "m", Verify: &mirrorjob.Verify{}})
		if errors.Is(err, kerr.TopicAuthorizationFailed) == sees {
			t.Errorf("%s verifies the mirror: %v", user, err)
		}
		verified, err := client.Request(f.ctx, bucketjob.Request{Verify: &bucketjob.Verify{}}.Encode())
		require.NoError(t, err)
		if code := verified.(*kmsg.UpdateFeaturesResponse).ErrorCode; (code == kerr.TopicAuthorizationFailed.Code) == sees {
			t.Errorf("%s verifies the bucket: error %d", user, code)
		}
	}
	if topics := f.status().Spec.Topics; topics[1] != `secret\..*` {
		t.Errorf("the mirror's own patterns have become %q", topics)
	}
}

func TestAMirrorCopiesTheSchemasThatItsLoginMayDescribe(t *testing.T) {
	t.Parallel()
	source, login := startWithUsers(t)
	target, _ := startWithUsers(t)
	f := followedOf(t, source, target)
	registry := schemacopy.OfCluster(source.Client())
	register := func(subject string) {
		body := fmt.Sprintf(`{"schema":"{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"%s\"]}"}`, subject)
		r, err := registry(f.ctx, rest.Request{Method: "POST", Target: "/subjects/" + subject + "/versions", Body: []byte(body)})
		if err != nil || r.Status != 200 {
			t.Fatal(string(r.Body), err)
		}
	}
	awaitCopies := func(partial bool, want ...string) {
		t.Helper()
		require.Eventually(t, func() error {
			copied, err := schemacopy.Read(f.ctx, schemacopy.From{Registry: schemacopy.OfCluster(target.Client())})
			if err != nil {
				return err
			}
			var got []string
			for _, e := range copied.Entries {
				if e.Kind == stored.KindSchema && e.Version == 1 {
					got = append(got, e.Subject)
				}
			}
			slices.Sort(got)
			if status := f.status(); !slices.Equal(got, want) || hasLeftOut(status.LeftOut, "some") != partial {
				return fmt.Errorf("subjects %v, status %+v", got, status)
			}
			return nil
		})
	}
	register("a")
	register("b")
	f.createACLs(source, allowed("ann", acl.DescribeConfigs, acl.Cluster, acl.ClusterName), allowed("ann", acl.All, acl.Topic, "*"))
	f.mirrors = brokertest.Mirrors(t, target.Addr)
	_, err := f.mirrors.Create(f.ctx, "m", mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{login}, NoACLs: true, IntervalMs: 100}},
		mirrorjob.Login{
			"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
			"sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="pw";`,
		})
	require.NoError(t, err)
	awaitCopies(false, "a", "b")

	f.createACLs(source, deniedPrefix("ann", "b"))
	register("b2")
	register("c")
	awaitCopies(true, "a", "b", "c")
}
