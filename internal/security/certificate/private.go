package certificate

import (
	"fmt"
	"os"

	"github.com/chronik/chronik/internal/platform/printable"
)

// CheckPrivate rejects a secret file that the group or others can access. Like ssh, it checks only files of this
// process's user: another owner shares a file on purpose, as Kubernetes does. A missing file is left for the code that
// reads it to report.
func CheckPrivate(path string) error {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && isOwn(info) && info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("%s holds a secret and is open to others (mode %04o); run `%s`",
			path, info.Mode().Perm(), printable.Command("chmod 600 %s", path))
	}
	return nil
}
