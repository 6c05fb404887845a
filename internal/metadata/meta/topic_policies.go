package meta

import (
	"fmt"
	"iter"

	"github.com/chronik/chronik/internal/kafka/settings/topicpolicy"
)

// TopicPolicies are the parsed settings of TopicPolicyResource.
type TopicPolicies struct{ byPrefix table[nameKey, TopicPolicy] }

// TopicPolicy is a policy with the number of partitions that it applies to.
type TopicPolicy struct {
	topicpolicy.Policy
	// Partitions counts those of the topics that match, without soft-deleted ones. It is updated with each change, so that
	// creating a topic does not visit all others.
	Partitions int
}

// TopicPolicies returns the topic policies.
func (c Configs) TopicPolicies() TopicPolicies { return c.topicPolicies }

// Len is the number of policies.
func (p TopicPolicies) Len() int { return p.byPrefix.length }

// ByPrefix returns the policy of a prefix, or the zero policy.
func (p TopicPolicies) ByPrefix(prefix string) TopicPolicy {
	policy, _ := p.byPrefix.get(nameKey(prefix))
	return policy
}

// All yields every policy, in no particular order.
func (p TopicPolicies) All() iter.Seq[TopicPolicy] {
	return func(yield func(TopicPolicy) bool) {
		p.byPrefix.all(func(_ nameKey, policy TopicPolicy) bool { return yield(policy) })
	}
}

// Of returns the policies that apply to a topic, the longest prefix first.
func (p TopicPolicies) Of(topic string) (found []TopicPolicy) {
	if p.Len() == 0 || topicpolicy.Exempt(topic) {
		return nil
	}
	for n := len(topic); n >= 0; n-- {
		prefix := topic[:n]
		if n == 0 {
			prefix = topicpolicy.All
		}
		if policy, ok := p.byPrefix.get(nameKey(prefix)); ok {
			found = append(found, policy)
		}
	}
	return found
}

// countPartitions adds to the partitions of the policies that apply to a topic.
func (e *editor) countPartitions(topic string, more int) {
	for _, policy := range (TopicPolicies{e.policies.table}).Of(topic) {
		policy.Partitions += more
		e.policies.set(nameKey(policy.Prefix), policy)
	}
}

// finishPolicies parses the policies whose settings have changed, and counts the partitions of new prefixes.
func (e *editor) finishPolicies() TopicPolicies {
	var counted map[string]int
	for prefix := range e.changedPolicies {
		rules, exists := e.configs.get(Resource{Type: TopicPolicyResource, Name: prefix})
		if !exists {
			e.policies.delete(nameKey(prefix))
			continue
		}
		policy, existed := e.policies.get(nameKey(prefix))
		policy.Policy, _ = topicpolicy.Parse(prefix, rules) // the controller has validated them
		if !existed && len(e.changedPolicies) == 1 {
			for t := range e.next.Topics.All() {
				if policy.Matches(t.Name) {
					policy.Partitions += len(t.Partitions)
				}
			}
		}
		e.policies.set(nameKey(prefix), policy)
	}
	if len(e.changedPolicies) > 1 { // as in a snapshot: one slower pass serves them all
		counted = TopicPolicies{e.policies.table}.count(e.next.Topics)
	}
	for prefix, partitions := range counted {
		policy, _ := e.policies.get(nameKey(prefix))
		policy.Partitions = partitions
		e.policies.set(nameKey(prefix), policy)
	}
	return TopicPolicies{e.policies.table}
}

// count returns the partitions of each prefix that has any.
func (p TopicPolicies) count(topics Topics) map[string]int {
	partitions := make(map[string]int)
	for t := range topics.All() {
		for _, policy := range p.Of(t.Name) {
			partitions[policy.Prefix] += len(t.Partitions)
		}
	}
	return partitions
}

func (p TopicPolicies) check(topics Topics) error {
	if p.Len() == 0 {
		return nil
	}
	counted := p.count(topics)
	for policy := range p.All() {
		if policy.Partitions != counted[policy.Prefix] {
			return fmt.Errorf("the policy for %q counts %d of %d partitions", policy.Prefix, policy.Partitions, counted[policy.Prefix])
		}
	}
	return nil
}
