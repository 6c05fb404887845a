package differential

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// The users of scenarios are named after their rights: GroupRead_TopicDescribe may read every
// group and describe every topic. A name in lower case has none.

// operationsByType are those that mean something for each type of resource.
var operationsByType = map[string]string{
	"Topic":           "Describe DescribeConfigs Read Write Create Alter AlterConfigs Delete",
	"Group":           "Describe DescribeConfigs Read AlterConfigs Delete",
	"Cluster":         "Describe DescribeConfigs IdempotentWrite Create Alter AlterConfigs ClusterAction",
	"TransactionalID": "Describe TwoPhaseCommit Write",
}

// parseUsers reads names with | between them. One that ends in a type and * stands for a user
// with each operation of that type.
func parseUsers(text string) ([]string, error) {
	var users []string
	for name := range strings.SplitSeq(text, "|") {
		stem, each := strings.CutSuffix(name, "*")
		operations := ""
		if each {
			operations = operationsByType[stem[strings.LastIndex(stem, "_")+1:]]
		}
		for operation := range strings.SplitSeq(operations, " ") {
			if _, err := rightsOf(stem + operation); err != nil {
				return nil, err
			}
			users = append(users, stem+operation)
		}
	}
	return users, nil
}

func rightsOf(user string) ([]acl.Binding, error) {
	if user == strings.ToLower(user) {
		return nil, nil
	}
	var rights []acl.Binding
	for word := range strings.SplitSeq(user, "_") {
		right, err := parseRight(word)
		if err != nil {
			return nil, err
		}
		right.Principal = "User:" + user
		rights = append(rights, right)
	}
	return rights, nil
}

// parseRight makes of a word such as TopicRead the ACL that allows it to everybody, everywhere.
func parseRight(word string) (acl.Binding, error) {
	b := acl.Binding{Name: "*", Pattern: acl.Literal, Principal: "User:*", Host: "*", Permission: acl.Allow}
	for b.Type = acl.Topic; b.Type <= acl.User; b.Type++ {
		for b.Operation = acl.All; b.Operation <= acl.TwoPhaseCommit; b.Operation++ {
			if strings.EqualFold(word, strings.ReplaceAll(b.Type.String()+b.Operation.String(), "_", "")) {
				if b.Type == acl.Cluster {
					b.Name = acl.ClusterName
				}
				return b, nil
			}
		}
	}
	return b, fmt.Errorf("%q is no right, as TopicRead is", word)
}

// parseRule reads allow|deny RIGHT NAME...
func parseRule(words []string) ([]acl.Binding, error) {
	b, err := parseRight(words[1])
	if err != nil {
		return nil, err
	}
	if len(words) == 2 {
		return nil, errors.New("the name of a resource is missing")
	}
	if words[0] == "deny" {
		b.Permission = acl.Deny
	}
	var all []acl.Binding
	for _, b.Name = range words[2:] {
		all = append(all, b)
	}
	return all, nil
}

// usersOf returns the users who log in with a password.
func usersOf(files []scenarioFile) []string {
	var users []string
	for _, t := range files {
		for _, s := range t.scenarios {
			for _, step := range s.steps {
				users = append(users, step.users...)
			}
		}
	}
	slices.Sort(users)
	return slices.DeleteFunc(slices.Compact(users), func(user string) bool {
		return user == "" || strings.HasPrefix(user, strangerPrefix) || strings.HasPrefix(user, tokenPrefix)
	})
}

func rightsOfUsers(files []scenarioFile) []acl.Binding {
	var all []acl.Binding
	for _, user := range usersOf(files) {
		rights, _ := rightsOf(user) // parseUsers has checked the name
		all = append(all, rights...)
	}
	return all
}

// createACLs creates ACLs, and waits until the broker lists each one, because Kafka's controller responds earlier.
func (p *brokerConn) createACLs(all []acl.Binding) error {
	if len(all) == 0 {
		return nil
	}
	create := &kmsg.CreateACLsRequest{Version: 3}
	for _, b := range all {
		create.Creations = append(create.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(b.Type), ResourceName: b.Name, ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern),
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation),
			PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	response, err := p.ask(create)
	if err != nil {
		return err
	}
	for i, result := range response.(*kmsg.CreateACLsResponse).Results {
		if result.ErrorCode != 0 {
			return fmt.Errorf("%s: %s", all[i], rawkafka.ErrorName(result.ErrorCode))
		}
		if err := p.awaitACL(create.Creations[i]); err != nil {
			return fmt.Errorf("%s: %w", all[i], err)
		}
	}
	return nil
}

func (p *brokerConn) awaitACL(c kmsg.CreateACLsRequestCreation) error {
	describe := &kmsg.DescribeACLsRequest{
		Version: 3, ResourceType: c.ResourceType, ResourceName: &c.ResourceName, ResourcePatternType: c.ResourcePatternType,
		Principal: &c.Principal, Host: &c.Host, Operation: c.Operation, PermissionType: c.PermissionType,
	}
	for began := time.Now(); time.Since(began) < harness.StartTimeout; time.Sleep(5 * time.Millisecond) {
		response, err := p.ask(describe)
		if err != nil || len(response.(*kmsg.DescribeACLsResponse).Resources) > 0 {
			return err
		}
	}
	return errors.New("the broker does not list it")
}
