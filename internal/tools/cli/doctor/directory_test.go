package doctor

import (
	"errors"
	"os"
	"testing"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestADiskThatFailsIsCriticalAndKeepsNoFile(t *testing.T) {
	for _, failing := range []vfs.OpKind{vfs.OpCreate, vfs.OpWrite, vfs.OpSyncData} {
		dir := t.TempDir()
		page, err := describeDirectory(t.Context(), vfs.NewFaulty(vfs.OS(), func(op vfs.Op) error {
			if op.Kind == failing {
				return errors.New("broken")
			}
			return nil
		}), dir)
		require.NoError(t, err)
		left, _ := os.ReadDir(dir)
		if r := doctor.ExamineMachine(page, []string{"host.fsync"}); r.Status != doctor.Critical || len(left) > 0 {
			t.Errorf("%s fails: %v are left, and the report is %v", failing, left, r)
		}
	}
}
