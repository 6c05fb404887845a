package holdings

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// Read returns a cluster's items in the given rows of loss.Inventory, or in all that are Listed. A row that the cluster cannot have is
// empty, and one that cannot be read is unknown. It changes nothing, and needs DESCRIBE and DESCRIBE_CONFIGS on the cluster.
func Read(ctx context.Context, c *client.Cluster, kinds ...string) loss.Holdings {
	r := &reader{Cluster: c}
	resources := func(kind string, of kmsg.ConfigResourceType) func(context.Context) error {
		return func(ctx context.Context) error {
			all, err := client.ConfigResources{Node: c, Type: of}.All(ctx)
			for name, values := range all {
				r.AddSettings(kind, name, values)
			}
			return err
		}
	}
	readers := map[string]func(context.Context) error{
		loss.KindACL: r.acls, loss.KindUser: r.users, loss.KindToken: r.tokens, loss.KindQuota: r.quotas,
		loss.KindClusterSetting: r.brokerSettings, loss.KindDeletedTopic: r.deletedTopics, loss.KindMirror: r.mirrors,
		loss.KindGroupSetting: resources(loss.KindGroupSetting, kmsg.ConfigResourceTypeGroupConfig),
		loss.KindMember:       resources(loss.KindMember, extension.PrincipalGroupResource),
		loss.KindPolicy:       resources(loss.KindPolicy, extension.TopicPolicyResource),
		loss.KindSubscription: resources(loss.KindSubscription, kmsg.ConfigResourceTypeClientMetrics),
	}
	for _, row := range loss.Inventory() {
		if !row.Listed || len(kinds) > 0 && !slices.Contains(kinds, row.Kind) {
			continue
		}
		if err := readers[row.Kind](ctx); err != nil && !isLacking(err) {
			r.Doubt(row.Kind, err.Error())
		}
	}
	return r.Holdings
}

// isLacking reports whether an error says that the cluster lacks a feature, or has it switched off.
func isLacking(err error) bool {
	return strings.Contains(err.Error(), "broker is too old") || slices.ContainsFunc([]error{ // kgo does not export that error
		client.ErrResourceType, client.ErrNoSoftDeletion, mirrors.ErrUnsupported, kerr.SecurityDisabled, kerr.DelegationTokenAuthDisabled,
		kerr.UnsupportedVersion,
	}, func(lacking error) bool { return errors.Is(err, lacking) })
}

type reader struct {
	*client.Cluster
	loss.Holdings
}

func (r *reader) acls(ctx context.Context) error {
	all, err := access.FindACLs(ctx, r.Cluster, []access.Binding{access.AnyACL()})
	for _, b := range all {
		r.Add(loss.KindACL, b.ACL().String(), "")
	}
	return err
}

func (r *reader) users(ctx context.Context) error {
	request := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	request.UnknownTags.Set(extension.PasswordsTag, nil)
	response, err := request.RequestWith(ctx, r.Cluster)
	if err != nil {
		return err
	}
	var passwords map[string]string
	text, _ := wire.Tagged(&response.UnknownTags, extension.PasswordsTag)
	_ = json.Unmarshal(text, &passwords) // Kafka tells none
	for user, version := range passwords {
		r.Add(loss.KindPassword, user, version)
	}
	for _, u := range response.Results {
		var mechanisms []string
		for _, info := range u.CredentialInfos {
			mechanisms = append(mechanisms, kadm.ScramMechanism(info.Mechanism).String())
		}
		slices.Sort(mechanisms)
		r.Add(loss.KindUser, u.User, strings.Join(mechanisms, " "))
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

// tokens reads the delegation tokens. A listener without logins refuses to tell them even if they are switched off.
func (r *reader) tokens(ctx context.Context) error {
	response, err := kmsg.NewPtrDescribeDelegationTokenRequest().RequestWith(ctx, r.Cluster)
	if err != nil {
		return err
	}
	for _, t := range response.TokenDetails {
		r.Add(loss.KindToken, fmt.Sprintf("%s of %s:%s", t.TokenID, t.PrincipalType, t.PrincipalName), "")
	}
	if response.ErrorCode == kerr.DelegationTokenRequestNotAllowed.Code {
		all, err := r.settings(ctx, "delegation.token.secret.key")
		if err != nil || !slices.ContainsFunc(all, func(s configs.Setting) bool { return s.Origin != configs.Default }) {
			return err
		}
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

func (r *reader) quotas(ctx context.Context) error {
	all, err := access.FindQuotas(ctx, r.Cluster, nil)
	for _, q := range all {
		r.Add(loss.KindQuota, fmt.Sprintf("%s: %s", q.Entity, q.Name), fmt.Sprint(q.Value))
	}
	return err
}

// settings returns the named settings, or all, of each running node.
func (r *reader) settings(ctx context.Context, names ...string) (all []configs.Setting, _ error) {
	nodes, err := r.ListBrokers(ctx)
	for _, node := range nodes.NodeIDs() {
		found, failure := configs.Ask(ctx, r.Cluster, node, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(node), ConfigNames: names,
		})
		all, err = append(all, found...), cmp.Or(err, failure)
	}
	return all, err
}

func (r *reader) brokerSettings(ctx context.Context) error {
	all, err := r.settings(ctx)
	for _, s := range all {
		for _, given := range s.Given {
			value := kadm.Config{Value: given.Value}
			switch given.Origin {
			case configs.Cluster:
				r.Add(loss.KindClusterSetting, given.Name, value.MaybeValue())
			case configs.Node:
				r.Add(loss.KindClusterSetting, fmt.Sprint(given.Name, " on node ", s.Nodes[0]), value.MaybeValue())
			}
		}
	}
	cluster, failure := (&kmsg.DescribeClusterRequest{IncludeFencedBrokers: true, EndpointType: 1}).RequestWith(ctx, r.Cluster)
	for i := 0; failure == nil && i < len(cluster.Brokers); i++ { // older brokers do not tell who is down
		if cluster.Brokers[i].IsFenced {
			err = fmt.Errorf("node %d does not answer", cluster.Brokers[i].NodeID)
		}
	}
	return err
}

func (r *reader) deletedTopics(ctx context.Context) error {
	all, err := client.SoftDeletedTopics(ctx, r.Cluster)
	for _, t := range all {
		r.Add(loss.KindDeletedTopic, t.Name, "")
	}
	return err
}

func (r *reader) mirrors(ctx context.Context) error {
	all, err := mirrors.Client{Cluster: r.Cluster}.List(ctx, mirrorjob.Status{Brief: true})
	for _, m := range all {
		r.Add(loss.KindMirror, m.Name, "")
	}
	return err
}
