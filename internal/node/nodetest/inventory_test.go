package nodetest_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// ownToEachCluster stands for the state that no way of moving has to carry or to name.
const ownToEachCluster = "own"

// storedAs has, for each row of the inventory, the types of record that store it: constants of package meta and of package stored, and
// the keys of the coordinators' topics.
var storedAs = map[string]string{
	loss.KindTopic:          "TopicType RemoveTopicType PartitionType",
	loss.KindSetting:        "TopicResource FlushChangeType",
	loss.KindPartition:      "LogStartType RemoteLogType LocalStartType",
	loss.KindTransaction:    "transaction/0 transaction/1001 gapKeyVersion",
	loss.KindGroup:          "group/0 group/1 group/1001",
	loss.KindQueue:          "share/0 share/1 group/11",
	loss.KindSchema:         "KindSchema KindConfig KindMode KindHighestID",
	loss.KindGroupSetting:   "GroupResource",
	loss.KindACL:            "ACLType",
	loss.KindMember:         "PrincipalGroupResource",
	loss.KindUser:           "CredentialType RemoveCredentialType SeedType",
	loss.KindToken:          "TokenType RemoveTokenType",
	loss.KindQuota:          "QuotaType",
	loss.KindPolicy:         "TopicPolicyResource",
	loss.KindClusterSetting: "ConfigType BrokerResource",
	loss.KindSubscription:   "SubscriptionResource",
	loss.KindDeletedTopic:   "SoftDeleteTopicType UndeleteTopicType PurgeTopicType",
	loss.KindMirror:         "MirrorType MirrorNoteType MirrorCheckpointType TopicMirrorType MirroredLogType KindFollowed",
	ownToEachCluster: "BrokerSettingsType VersionType ClusterType BucketType ProducerIDsType ProducerRangeType " + // the cluster
		"RegisterBrokerType BrokerChangeType UnregisterBrokerType CopyIndexType " + // its nodes
		"PartitionChangeType ReplicasChangeType UncleanElectionType " + // the placement of replicas
		"group/2 group/3 group/5 group/6 group/7 group/8 group/10 group/12 group/13 group/14 group/16 " + // groups' members
		"group/17 group/19 group/20 group/21 group/22 group/23 group/1000",
}

// constantsOf returns the names of the constants that a file declares in the same block as first.
func constantsOf(t *testing.T, path, first string) (names []string) {
	file, err := parser.ParseFile(token.NewFileSet(), "../../"+path, nil, 0)
	require.NoError(t, err)
	for _, d := range file.Decls {
		block, ok := d.(*ast.GenDecl)
		if ok && block.Tok == token.CONST && block.Specs[0].(*ast.ValueSpec).Names[0].Name == first {
			for _, spec := range block.Specs {
				names = append(names, spec.(*ast.ValueSpec).Names[0].Name)
			}
		}
	}
	return names
}

// keysOf returns the types of key that a coordinator treats otherwise than one that no release has.
func keysOf[T any, Machine interface {
	*T
	Replay(coordinator.Record) error
}](name string, rest []byte) (keys []string) {
	const unused = 9999
	replay := func(kind uint16) (outcome string) {
		defer func() { outcome += fmt.Sprint(recover()) }() // the machine is not initialized
		m := Machine(new(T))
		err := m.Replay(coordinator.Record{Key: append(binary.BigEndian.AppendUint16(nil, kind), rest...), Value: []byte{0xff}})
		return fmt.Sprint(strings.TrimRight(fmt.Sprint(err), "0123456789"), reflect.DeepEqual(m, Machine(new(T))))
	}
	for kind := range uint16(unused) {
		if replay(kind) != replay(unused) {
			keys = append(keys, fmt.Sprint(name, "/", kind))
		}
	}
	return keys
}

func TestEveryTypeOfRecordHasARowInTheInventory(t *testing.T) {
	records := constantsOf(t, "metadata/meta/codec.go", "VersionType")
	if _, err := meta.DecodeRecords([]byte{byte(len(records) + 1), 1, 0}); !errors.As(err, new(*meta.UnknownRecordError)) {
		t.Errorf("the metadata has more types of record than %d: %v", len(records), err)
	}
	types := slices.Concat(records, constantsOf(t, "metadata/meta/image.go", "TopicResource"), constantsOf(t, "schema/stored/entry.go", "KindSchema"),
		constantsOf(t, "coordinator/transaction/gap.go", "gapKeyVersion"), // it changes nothing in an empty machine
		keysOf[group.Groups]("group", nil), keysOf[transaction.Transactions]("transaction", nil), keysOf[sharestate.States]("share", make([]byte, 22)))
	listed := strings.Fields(storedAs[ownToEachCluster])
	for _, row := range loss.Inventory() {
		if storedAs[row.Kind] == "" {
			t.Errorf("nothing stores the row %s", row.Kind)
		}
		listed = append(listed, strings.Fields(storedAs[row.Kind])...)
	}
	for _, name := range types {
		if !slices.Contains(listed, name) {
			t.Errorf("%s has no row in loss.Inventory: add one, or say here which row it belongs to", name)
		}
	}
	for _, name := range listed {
		if !slices.Contains(types, name) {
			t.Errorf("%s is no type of record any more", name)
		}
	}
}
