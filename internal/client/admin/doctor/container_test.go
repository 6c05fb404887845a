package doctor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/host"
)

func TestAdviceFitsAContainer(t *testing.T) {
	page := host.Page{
		Directories: []host.Directory{{Path: "/data", FileSystem: "overlay", NoFlush: "volatile"}},
		Files:       host.Files{Open: 10, OpenMax: 1024}, Memory: host.Memory{LimitBytes: 100, UsedBytes: 99, SwappedBytes: 99},
	}
	for advice, inImage := range map[string]bool{
		"Mount a volume at /data": true, "--ulimit nofile=": true, "CHRONIK_QUEUED_MAX_REQUEST_BYTES=BYTES": true, "container's host": true,
		"systemd": false, "ulimit -n": false, "chronik-server -o": false, "findmnt": false,
	} {
		for _, page.InImage = range []bool{false, true} {
			if report := fmt.Sprint(ExamineMachine(&page, nil)); strings.Contains(report, advice) != (inImage == page.InImage) {
				t.Errorf("in the image: %t; %q is wrong or missing in %s", page.InImage, advice, report)
			}
		}
	}
}
