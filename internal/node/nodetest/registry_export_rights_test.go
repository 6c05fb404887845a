package nodetest_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAnExportIsWholeOrSaysThatItIsNot(t *testing.T) {
	log := filepath.Join(t.TempDir(), "audit.log")
	root, ann := startSecuredRegistry(t, "audit.log.destination=file", "audit.log.file="+log)
	export := func(query string) (page stored.Page, subjects []string) {
		require.NoError(t, json.Unmarshal(ann.ask("GET /chronik/export?"+query).Body, &page))
		for _, e := range page.Entries {
			if e.Kind == stored.KindSchema {
				subjects = append(subjects, e.Subject)
			}
		}
		slices.Sort(subjects)
		return page, subjects
	}
	grantOnly(t, root, grantInRegistry{acl.DescribeConfigs, registryCluster}, grantInRegistry{acl.Read, "orders"})
	ann.fails("GET /chronik/export", rest.Forbidden)
	part, subjects := export("partial=true")
	if part.Withheld != 3 || !slices.Equal(subjects, []string{"A", "B", "orders-value"}) { // orders-value refers to the others
		t.Errorf("%d subjects are withheld, and there are versions of %v", part.Withheld, subjects)
	}

	grantOnly(t, root, grantInRegistry{acl.DescribeConfigs, registryCluster}, grantInRegistry{acl.Alter, registryCluster})
	if whole, subjects := export("revision=" + part.Revision); whole.Withheld != 0 || len(subjects) != 4 {
		t.Errorf("an administrator gets %+v", whole)
	}
	_, err := root.Admin.CreateACLs(brokertest.Context(t),
		kadm.NewACLs().Deny("User:ann").Topics("hidden").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral))
	require.NoError(t, err)
	ann.fails("GET /chronik/export", rest.Forbidden)

	require.Until(t, "two audit events", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Count(string(text), "Schemas exported") == 2
	})
}
