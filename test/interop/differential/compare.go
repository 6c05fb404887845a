package differential

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// fields is a flattened response: values by paths such as Topics[t].Partitions[0].ErrorCode.
type fields map[string]string

// meet reports whether a condition FIELD=VALUE holds. The empty one always does. A step has no
// blanks in it, so commas stand for them.
func (f fields) meet(condition string) bool {
	path, value, _ := strings.Cut(condition, "=")
	return f[path] == strings.ReplaceAll(value, ",", " ")
}

// flattener flattens a broker's responses. Values that two brokers cannot share, such as ports, are reduced to whether
// they are set.
type flattener struct {
	*brokerConn
	unique string // what the names of this scenario begin with
}

// uniquePart matches the prefix that makes a scenario's names unique.
var uniquePart = regexp.MustCompile(`\bs\d+-\w+-\d+-`)

// others reports whether a name belongs to another scenario.
func (r *flattener) others(name string) bool {
	return uniquePart.MatchString(name) && !strings.Contains(name, r.unique)
}

// withoutPrefix replaces a scenario's unique prefix with @.
func withoutPrefix(text string) string {
	if !strings.Contains(text, "-") { // most texts, and much quicker
		return text
	}
	return uniquePart.ReplaceAllString(text, "@")
}

func (r *flattener) fields(response kmsg.Response, err error) fields {
	all := fields{}
	if err != nil {
		all["answer"] = err.Error()
		return all
	}
	r.read(all, "", "", reflect.ValueOf(response).Elem())
	return all
}

func (r *flattener) read(all fields, path, name string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i).Name; field != "Version" && field != "UnknownTags" {
				r.read(all, strings.TrimPrefix(path+"."+field, "."), field, v.Field(i))
			}
		}
		return
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			switch {
			case v.IsNil():
				all[path] = "null"
			case v.Len() == 0:
				all[path] = "empty"
			}
			r.elements(all, path, name, v)
			return
		}
	case reflect.Pointer:
		if !v.IsNil() && v.Type().Elem().Kind() == reflect.Struct {
			r.read(all, path, name, v.Elem())
			return
		}
	default:
	}
	all[path] = withoutPrefix(r.text(name, v))
}

// elements keys the elements of an array by their labels, because brokers order them differently.
func (r *flattener) elements(all fields, path, name string, v reflect.Value) {
	seen := map[string]int{}
	for i := range v.Len() {
		label := r.label(v.Index(i))
		if r.others(label) {
			continue
		}
		seen[label]++
		if n := seen[label]; n > 1 {
			label += fmt.Sprint("#", n)
		}
		element := withoutPrefix(fmt.Sprintf("%s[%s]", path, label))
		all[element] = "there"
		r.read(all, element, name, v.Index(i))
	}
}

// compoundLabel names an element that no single field tells from the others.
func compoundLabel(element any) string {
	var parts []string
	entity := func(kind string, name *string) { parts = append(parts, kind+"="+*cmp.Or(name, new("<default>"))) }
	switch e := element.(type) {
	case *kmsg.DescribeACLsResponseResource:
		return fmt.Sprint(e.ResourceType, e.ResourcePatternType, " ", e.ResourceName)
	case *kmsg.DescribeACLsResponseResourceACL:
		return fmt.Sprintf("%s %s %s %d", e.PermissionType, e.Principal, e.Host, e.Operation)
	case *kmsg.DeleteACLsResponseResultMatchingACL:
		return fmt.Sprintf("%s %s %s %s %s %s %d", e.ResourceType, e.ResourcePatternType, e.ResourceName, e.PermissionType, e.Principal,
			e.Host, e.Operation)
	case *kmsg.ConsumerGroupDescribeResponseGroupMember:
		if len(e.MemberID) > 1 { // scenarios call their members by a letter
			return "named by the broker"
		}
		return e.MemberID
	case *kmsg.ShareGroupDescribeResponseGroupMember:
		return e.MemberID
	case *kmsg.StreamsGroupDescribeResponseGroupMember:
		return e.MemberID
	case *kmsg.DescribeDelegationTokenResponseTokenDetail: // its id is each broker's own
		for _, renewer := range e.Renewers {
			parts = append(parts, renewer.PrincipalName)
		}
	case *kmsg.DescribeClientQuotasResponseEntry:
		for _, part := range e.Entity {
			entity(part.Type, part.Name)
		}
	case *kmsg.AlterClientQuotasResponseEntry:
		for _, part := range e.Entity {
			entity(part.Type, part.Name)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

func (r *flattener) label(v reflect.Value) string {
	if label := compoundLabel(v.Addr().Interface()); label != "" {
		return label
	}
	if t, is := v.Addr().Interface().(*kmsg.MetadataResponseTopic); is && t.ErrorCode == kerr.TopicAuthorizationFailed.Code &&
		t.TopicID != [16]byte{} {
		return r.topicOf(v.FieldByName("TopicID")) // whatever name was sent beside the id
	}
	for _, name := range []string{"Topic", "ResourceName", "Name", "Group", "TransactionalID", "CoordinatorKey", "Key", "Partition",
		"NodeID", "ApiKey", "ReplicaID", "MemberAssignment", "ProtocolMetadata", "User", "Mechanism", "Type", "GroupID",
		"SubtopologyID", "StatusCode"} {
		field := v.FieldByName(name)
		if !field.IsValid() || field.Kind() == reflect.Pointer && field.IsNil() {
			continue
		}
		text := fmt.Sprint(reflect.Indirect(field))
		if data, ok := field.Interface().([]byte); ok {
			text = string(data)
		}
		if kind := v.FieldByName("Type"); kind.IsValid() { // a broker and its loggers have one name
			text += fmt.Sprint(" of type ", kind)
		}
		if text != "" {
			return text
		}
	}
	if id := v.FieldByName("TopicID"); id.IsValid() {
		return r.topicOf(id)
	}
	return ""
}

// topicOf returns the name of the topic with an id.
func (r *flattener) topicOf(id reflect.Value) string {
	for name, known := range r.topics {
		if known == id.Interface() {
			return name
		}
	}
	if id.IsZero() {
		return "no id"
	}
	return "an id"
}

// brokerSpecificFields lists the fields whose values are specific to each broker. Only their presence is compared.
func brokerSpecificFields() []string {
	return []string{
		"Host", "Port", "ClusterID", "MemberID", "Documentation", "Dir", "TotalBytes", "UsableBytes", "Size",
		"ClientHost", "ReplicaDirectoryID", "LastTimestamp", "LogAppendTime", "LastFetchTimestamp", "LastCaughtUpTimestamp",
		"FinalizedFeaturesEpoch", "SessionID", "StartTimestamp", "TokenID", "IssueTimestamp", "ClientInstanceID",
	}
}

// text formats a field's value for the comparison.
func (r *flattener) text(name string, v reflect.Value) string {
	switch {
	case v.Kind() == reflect.Pointer && v.IsNil(), v.Kind() == reflect.Slice && v.IsNil() && v.Type().Elem().Kind() == reflect.Uint8:
		return "null"
	case v.Kind() == reflect.Pointer:
		return r.text(name, v.Elem())
	case name == "ErrorCode" || name == "AcknowledgeErrorCode":
		return rawkafka.ErrorName(int16(v.Int()))
	case strings.HasSuffix(name, "Message") || name == "StatusDetail":
		if v.Len() == 0 {
			return "null"
		}
		return "some"
	case name == "HMAC":
		return fmt.Sprint(v.Len(), " bytes")
	case name == "Partitions" && v.Type() == reflect.TypeFor[[]int32]():
		return fmt.Sprint(slices.Sorted(slices.Values(v.Interface().([]int32))))
	case name == "SupportedMechanisms" || name == "RequestedMetrics":
		return fmt.Sprint(slices.Sorted(slices.Values(v.Interface().([]string))))
	case (name == "ExpiryTimestamp" || name == "MaxTimestamp") && v.Int() > 0:
		return fmt.Sprint("in ", time.Until(time.UnixMilli(v.Int())).Round(time.Hour))
	case name == "TopicID":
		return r.topicOf(v)
	case name == "ProducerID" && v.Int() >= 0, name == "SubscriptionID" && v.Int() != 0:
		return "some"
	case slices.Contains(brokerSpecificFields(), name) || name == "LeaderID" && v.Kind() == reflect.String:
		if !v.IsZero() && (!v.CanInt() || v.Int() > 0) {
			return "some"
		}
	}
	if data, ok := v.Interface().([]byte); ok {
		if name == "RecordBatches" {
			data = withoutProducers(data)
		}
		if len(data) > 40 {
			return fmt.Sprintf("%d bytes, %08x", len(data), crc32.ChecksumIEEE(data))
		}
		return fmt.Sprintf("%q", data)
	}
	if text := fmt.Sprint(v); text != "" {
		return text
	}
	return "empty"
}

// difference is a field that the brokers have answered differently.
type difference struct {
	api            int16
	path           string
	kafka, chronik string
}

// missing stands for a field, or an element of an array, that an answer does not have.
const missing = "missing"

// compare lists the differences between two responses. A missing element counts as one difference, and so does a
// different error code together with the fields beside it.
func compare(api int16, kafka, chronik fields) []difference {
	if kafka["answer"] != chronik["answer"] {
		return []difference{{api, "answer", cmp.Or(kafka["answer"], "given"), cmp.Or(chronik["answer"], "given")}}
	}
	var all []difference
	var lacking []string
	for path := range kafka {
		if of, isError := strings.CutSuffix(path, "ErrorCode"); isError && chronik[path] != "" && kafka[path] != chronik[path] {
			lacking = append(lacking, of)
			all = append(all, difference{api, path, kafka[path], chronik[path]})
		}
	}
	paths := fields{}
	maps.Copy(paths, kafka)
	maps.Copy(paths, chronik)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		if kafka[path] == chronik[path] || slices.ContainsFunc(lacking, func(l string) bool { return strings.HasPrefix(path, l) }) {
			continue
		}
		d := difference{api, path, kafka[path], chronik[path]}
		if d.kafka+d.chronik == "null" || d.kafka+d.chronik == "empty" {
			continue // the other's elements are what differs
		}
		if d.kafka == "" || d.chronik == "" {
			lacking = append(lacking, path)
			d.kafka, d.chronik = cmp.Or(d.kafka, missing), cmp.Or(d.chronik, missing)
		}
		all = append(all, d)
	}
	return all
}

// withoutProducers blanks what each broker chooses in record batches: producer ids, and the timestamps of transaction
// markers.
func withoutProducers(batches []byte) []byte {
	const sizeAt, crcAt, attributesAt, timesAt, producerAt, epochAt, header = 8, 17, 21, 27, 43, 51, 61
	const control = 1 << 5
	all := slices.Clone(batches)
	for rest := all; len(rest) >= header; {
		size := sizeAt + 4 + int(binary.BigEndian.Uint32(rest[sizeAt:]))
		if size < header || size > len(rest) {
			break
		}
		if int64(binary.BigEndian.Uint64(rest[producerAt:])) >= 0 {
			clear(rest[producerAt:epochAt])
			clear(rest[crcAt:attributesAt])
		}
		if binary.BigEndian.Uint16(rest[attributesAt:])&control != 0 {
			clear(rest[timesAt:producerAt])
		}
		rest = rest[size:]
	}
	return all
}
