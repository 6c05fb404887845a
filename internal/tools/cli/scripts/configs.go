package scripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
)

const configsFlags = connectionFlags + " alter describe all entity-type= entity-name= entity-default topic= user= broker= " +
	"add-config= delete-config=*"

// configs is kafka-configs, for one topic, user or broker, or for the brokers' default.
func (c *call) configs(ctx context.Context) error {
	kind, name := c.value("entity-type"), c.value("entity-name")
	by := c.oneOf("entity-name", "entity-default", "topic", "user", "broker")
	if !strings.HasPrefix(by, "entity-") {
		kind, name = kind+by+"s", c.value(by)
	}
	added, err := splitSettings(c.value("add-config"))
	switch {
	case c.oneOf("alter", "describe") == "":
		return kafkaErrorf("Command must include exactly one action: --describe, --alter")
	case !slices.Contains([]string{"topics", "users", "brokers"}, kind) || name == "" && (by != "entity-default" || kind != "brokers"):
		return unsupportedf("Name one topic, user or broker, or the brokers' default.")
	case err != nil:
		return err
	case c.has("alter") && len(added) == 0 && !c.has("delete-config"):
		return errors.New("--alter needs --add-config or --delete-config")
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	resource, entity := kmsg.ConfigResourceTypeBroker, strings.TrimSuffix(kind, "s")+" "+name
	if kind == "topics" {
		resource = kmsg.ConfigResourceTypeTopic
	}
	switch {
	case c.has("describe") && kind == "users":
		return c.describeUser(ctx, name)
	case c.has("describe"):
		return c.describeSettings(ctx, resource, name, entity)
	case kind == "users":
		err = c.setPasswords(ctx, name, added)
	default:
		err = c.alterSettings(ctx, resource, name, added)
	}
	if err == nil && name == "" {
		c.printf("Completed updating default config for brokers in the cluster.")
	} else if err == nil {
		c.printf("Completed updating config for %s.", entity)
	}
	return err
}

type setting struct{ name, value string }

// splitSettings splits a list such as a=1,b=[2,3]. Its error does not quote the list, which may hold a password.
func splitSettings(list string) (all []setting, _ error) {
	next := regexp.MustCompile(`^([^=,]+)=\s*(?:\[(.*?)\]\s*|([^,\[]*))(?:,|$)`)
	for list != "" {
		found := next.FindStringSubmatch(list)
		if found == nil {
			return nil, kafkaErrorf(`Invalid entity config: all configs to be added must be in the format "key=val" or "key=[val1,val2]".`)
		}
		all, list = append(all, setting{strings.TrimSpace(found[1]), strings.TrimSpace(found[2] + found[3])}), list[len(found[0]):]
	}
	return all, nil
}

func (c *call) alterSettings(ctx context.Context, resource kmsg.ConfigResourceType, name string, added []setting) error {
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, s := range added {
		changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: s.name, Value: &s.value})
	}
	for deleted := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(c.values["delete-config"], " "), ",", " ")) {
		changes = append(changes, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: deleted, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	answer, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
		{ResourceType: resource, ResourceName: name, Configs: changes},
	}}).RequestWith(ctx, c.cluster)
	if err != nil {
		return err
	}
	for _, r := range answer.Resources {
		err = cmp.Or(err, client.ResponseError(r.ErrorCode, r.ErrorMessage))
	}
	return err
}

func (c *call) describeSettings(ctx context.Context, resource kmsg.ConfigResourceType, name, entity string) error {
	answer, err := (&kmsg.DescribeConfigsRequest{IncludeSynonyms: true, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: resource, ResourceName: name},
	}}).RequestWith(ctx, c.cluster)
	if err != nil {
		return err
	}
	title, source := "Dynamic configs for "+entity, kmsg.ConfigSourceDynamicBrokerConfig
	switch {
	case name == "":
		title, source = "Default configs for brokers in the cluster", kmsg.ConfigSourceDynamicDefaultBrokerConfig
	case c.has("all"):
		title = "All configs for " + entity
	case resource == kmsg.ConfigResourceTypeTopic:
		source = kmsg.ConfigSourceDynamicTopicConfig
	}
	for _, r := range answer.Resources {
		if err := client.ResponseError(r.ErrorCode, r.ErrorMessage); err != nil {
			return fmt.Errorf("%s: %w", entity, err)
		}
		c.printf("%s are:", title)
		slices.SortFunc(r.Configs, func(a, b kmsg.DescribeConfigsResponseResourceConfig) int { return cmp.Compare(a.Name, b.Name) })
		for _, s := range r.Configs {
			var synonyms []string
			for _, other := range s.ConfigSynonyms {
				synonyms = append(synonyms, fmt.Sprintf("%s:%s=%s", other.Source, other.Name, textOrNull(other.Value)))
			}
			if s.Source == source || c.has("all") {
				c.printf("  %s=%s sensitive=%t synonyms={%s}", s.Name, textOrNull(s.Value), s.IsSensitive, strings.Join(synonyms, ", "))
			}
		}
	}
	return nil
}

// setPasswords sets SCRAM credentials, each written as MECHANISM=[iterations=N,password=TEXT].
func (c *call) setPasswords(ctx context.Context, user string, added []setting) error {
	if c.has("delete-config") {
		return unsupportedf("A user's credentials can only be set; chronik user delete deletes them.")
	}
	form := regexp.MustCompile(`^(?:iterations=([0-9]{1,9}),)?password=(.*)$`)
	credentials := map[kadm.CredInfo]string{}
	for _, s := range added {
		mechanism, known := access.Mechanism(s.name)
		found := form.FindStringSubmatch(s.value)
		if !known || found == nil {
			return unsupportedf("A user's only settings are SCRAM-SHA-256 and SCRAM-SHA-512, as [iterations=N,password=TEXT] or [password=TEXT]. " +
				"chronik quota set sets a quota.")
		}
		iterations, _ := strconv.Atoi(found[1]) // 0 if there is none
		credentials[kadm.CredInfo{Mechanism: mechanism, Iterations: cmp.Or(int32(iterations), access.IterationsMin)}] = found[2]
	}
	for credential, password := range credentials {
		if err := access.SetPassword(ctx, c.cluster, kadm.DescribedUserSCRAM{User: user, CredInfos: []kadm.CredInfo{credential}}, password); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) describeUser(ctx context.Context, name string) error {
	user, err := access.FindUser(ctx, c.cluster, name)
	var all []string
	for _, credential := range user.CredInfos {
		all = append(all, fmt.Sprintf("%s=iterations=%d", credential.Mechanism, credential.Iterations))
	}
	if len(all) > 0 {
		c.printf("SCRAM credential configs for user-principal '%s' are %s", name, strings.Join(all, ", "))
	}
	return err
}
