package decisions

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
)

// aclCase is a line for test/clients/authorizer/Decisions.java, with chronik's answer to it.
type aclCase struct{ question, answer string }

// aclGenerator generates ACL changes and requests for an authorizer. It uses few names and principals, so that ACLs often
// match requests.
type aclGenerator struct {
	*rand.Rand
	types      []acl.ResourceType
	operations []acl.Operation
	names      []string
	principals []model.Principal
	addresses  []netip.Addr

	authorizer *acl.Authorizer
	set        acl.Set
	added      []acl.Binding       // the removed ones too
	numbers    map[acl.Binding]int // what lists call them
	cases      []aclCase
}

// drawACLCases generates cases until they include the given number of authorization decisions.
func drawACLCases(seed uint64, decisions int) []aclCase {
	const rounds, decisionsOfRound = 4, 25
	var cases []aclCase
	for code := int8(-1); code < 20; code++ {
		names := []any{acl.ResourceType(code), acl.Pattern(code), acl.Operation(code), acl.Permission(code)}
		cases = append(cases, aclCase{fmt.Sprint("names\t", code), asJavaList(names)})
	}
	random := rand.New(rand.NewPCG(seed, 0))
	for ; decisions > 0; decisions -= rounds * decisionsOfRound {
		w := newACLGenerator(random)
		size := drawOne(w, 2, 5, 10, 20, 40)
		for range rounds {
			for range 1 + w.IntN(size) {
				w.change()
			}
			for i := range decisionsOfRound {
				w.decide()
				if i%5 == 0 {
					w.decideAny()
					w.list()
				}
			}
		}
		cases = append(cases, w.cases...)
	}
	return cases
}

func newACLGenerator(random *rand.Rand) *aclGenerator {
	w := &aclGenerator{Rand: random, numbers: map[acl.Binding]int{}}
	for range 2 {
		w.types = append(w.types, acl.Topic+acl.ResourceType(w.IntN(int(acl.User-acl.Topic)+1)))
		w.operations = append(w.operations, acl.Read+acl.Operation(w.IntN(int(acl.TwoPhaseCommit-acl.Read)+1)))
	}
	w.operations = append(w.operations, drawOne(w, acl.Describe, acl.DescribeConfigs))
	for range 3 {
		w.principals = append(w.principals, model.Principal{
			Type: drawOne(w, "User", "User", "User", "User", "user", "Group"),
			Name: drawOne(w, "alice", "alice", "alice2", "Alice", "bob", "a*", "", "a:b", "CN=jörg,O=x"), // Kafka throws for a user "*"
		})
		w.addresses = append(w.addresses,
			netip.MustParseAddr(drawOne(w, "127.0.0.1", "192.0.2.0", "192.0.2.1", "192.0.2.129", "192.0.2.255",
				"::ffff:192.0.2.1", "::1", "2001:db8::a", "2001:db8:0:1::", "2001:db8:1:2:3:4:5:ff06")))
	}
	// Names grow out of each other. Java orders the last two syllables the other way round than Go.
	// None begins below "*": Kafka 4.4 never ends its search for "!a" where "!b" has a binding.
	for range 6 {
		stem := drawOne(w, append([]string{"", ""}, w.names...)...)
		w.names = append(w.names, stem+drawOne(w, "a", "a", "b", "ab", "A", "*", "-", "hard", "hardcode", "ä", "ö", "\uff21", "\U0001d11e"))
	}
	config, superUser := acl.Config{AllowIfNoACL: w.oneIn(3)}, ""
	if w.oneIn(8) {
		config.SuperUsers, superUser = w.principals[:1], w.principals[0].String()
	}
	w.authorizer = acl.NewAuthorizer(config)
	w.note(0, "begin\t%s\t%t", superUser, config.AllowIfNoACL)
	return w
}

func drawOne[T any](w *aclGenerator, among ...T) T { return among[w.IntN(len(among))] }

func (w *aclGenerator) oneIn(n int) bool { return w.IntN(n) == 0 }

// drawRarely is one of the rare values once in n times, and else the usual one.
func drawRarely[T any](w *aclGenerator, n int, usual T, rare ...T) T {
	if w.oneIn(n) {
		return drawOne(w, rare...)
	}
	return usual
}

func (w *aclGenerator) note(answer any, format string, fields ...any) {
	w.cases = append(w.cases, aclCase{fmt.Sprintf(format, fields...), fmt.Sprint(answer)})
}

func asJavaList(list any) string { return strings.ReplaceAll(fmt.Sprint(list), " ", ", ") }

// binding returns a random ACL, which is sometimes invalid.
func (w *aclGenerator) binding() acl.Binding {
	b := acl.Binding{
		Type:       drawRarely(w, 100, drawOne(w, w.types...), -1, 0, acl.AnyResource, acl.User+1),
		Name:       drawRarely(w, 8, drawOne(w, w.names...), "*", "*", "*", "*", ""),
		Pattern:    drawRarely(w, 100, drawOne(w, acl.Literal, acl.Prefixed), 0, acl.AnyPattern, acl.Match, acl.Prefixed+1),
		Principal:  drawRarely(w, 50, drawRarely(w, 4, drawOne(w, w.principals...).String(), "User:*"), "", "*", "alice", ":", "Group:*"),
		Host:       w.host(),
		Operation:  drawRarely(w, 100, drawRarely(w, 4, drawOne(w, w.operations...), acl.All), 0, acl.AnyOperation, acl.TwoPhaseCommit+1),
		Permission: drawRarely(w, 100, drawRarely(w, 4, acl.Allow, acl.Deny), 0, acl.AnyPermission, acl.Allow+1),
	}
	if b.Type == acl.Cluster { // Kafka refuses other names before its controller sees them
		b.Name = acl.ClusterName
	}
	return b
}

func (w *aclGenerator) host() string {
	address := drawOne(w, w.addresses...)
	groups := strings.Split(address.StringExpanded(), ":")
	for i, group := range groups {
		groups[i] = strings.TrimLeft(group[:3], "0") + group[3:]
	}
	javas := strings.Join(groups, ":")
	spelling := drawOne(w, javas, javas, strings.ToUpper(javas), address.String(), address.StringExpanded())
	switch w.IntN(12) {
	case 0, 1:
		return spelling
	case 2, 3:
		return fmt.Sprint(spelling, "/", w.IntN(address.BitLen()+2))
	case 4:
		return drawOne(w, spelling, spelling, "["+spelling+"]", " "+spelling, "192.000.02.001", "192.0.2", "192.0.2.256", "192.0.2.0001",
			"192.0.2.1.1", "2001:db8::%1", ":::", "*", "") +
			drawOne(w, "", "/", "/0", "/8", "/08", "/008", "/+8", "/-0", "/-1", "/31", "/32", "/127", "/128", "/8/8", "/8 ")
	default:
		return "*"
	}
}

// aclFields is the form of a binding, and of a filter, in a question.
const aclFields = "\t%d\t%s\t%d\t%s\t%s\t%d\t%d"

// change adds a binding or removes one, either of which may have been done before.
func (w *aclGenerator) change() {
	b, verb := w.binding(), "add"
	if len(w.added) > 0 && w.oneIn(5) {
		b, verb = drawOne(w, w.added...), drawRarely(w, 4, "remove", "add")
	}
	var answer any = "invalid"
	switch {
	case verb == "remove":
		w.set = w.set.With(nil, []acl.Binding{b})
		answer = w.set.Len()
	case b.Validate() == nil:
		if !w.set.Has(b) {
			w.numbers[b], w.added = len(w.added), append(w.added, b)
		}
		w.set = w.set.With([]acl.Binding{b}, nil)
		answer = w.set.Len()
	}
	w.note(answer, verb+aclFields+"\t%d", b.Type, b.Name, b.Pattern, b.Principal, b.Host, b.Operation, b.Permission, w.numbers[b])
}

func (w *aclGenerator) request() (acl.Subject, acl.Operation, acl.ResourceType) {
	return acl.Subject{Principal: drawOne(w, w.principals...), Host: drawOne(w, w.addresses...)}, drawOne(w, w.operations...), drawOne(w,
		w.types...)
}

func authorizationResult(allowed bool) string {
	if allowed {
		return "ALLOWED"
	}
	return "DENIED"
}

func (w *aclGenerator) decide() {
	who, op, t := w.request()
	name := drawOne(w, w.names...)
	if t == acl.Cluster {
		name = acl.ClusterName
	}
	name = drawRarely(w, 5, name, name+"a", name+name, "*", "")
	if strings.HasPrefix(name, "*") { // Kafka 4.4 overlooks the wildcard's bindings for "*a", denials too
		name = "*"
	}
	w.note(authorizationResult(w.authorizer.Allows(w.set, who, op, t, name)), "may\t%s\t%s\t%s\t%d\t%d\t%s", who.Principal.Type,
		who.Principal.Name, who.Host, op, t, name)
}

func (w *aclGenerator) decideAny() {
	who, op, t := w.request()
	w.note(authorizationResult(w.authorizer.AllowsAny(w.set, who, op, t)), "any\t%s\t%s\t%s\t%d\t%d", who.Principal.Type,
		who.Principal.Name, who.Host, op, t)
}

func (w *aclGenerator) list() {
	like := w.binding()
	f := acl.Filter{
		Type: drawRarely(w, 2, acl.AnyResource, like.Type), Name: drawRarely(w, 2, nil, &like.Name),
		Pattern:   drawOne(w, acl.AnyPattern, acl.Match, like.Pattern),
		Principal: drawRarely(w, 4, nil, &like.Principal), Host: drawRarely(w, 4, nil, &like.Host),
		Operation:  drawRarely(w, 4, acl.AnyOperation, like.Operation),
		Permission: drawRarely(w, 50, drawOne(w, acl.AnyPermission, like.Permission), -1),
	}
	answer := "invalid"
	if f.Validate() == nil {
		var found []int
		for b := range w.set.All() {
			if f.Matches(b) {
				found = append(found, w.numbers[b])
			}
		}
		slices.Sort(found)
		answer = asJavaList(found)
	}
	nullable := func(text *string) string {
		if text == nil {
			return "null"
		}
		return *text
	}
	w.note(answer, "list"+aclFields, f.Type, nullable(f.Name), f.Pattern, nullable(f.Principal), nullable(f.Host), f.Operation,
		f.Permission)
}
