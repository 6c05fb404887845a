package upgrade

import (
	"os"
	"regexp"
	"testing"

	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestThePreviousReleaseIsTheOneBeforeThisBuild(t *testing.T) {
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	require.NoError(t, err)
	headings := regexp.MustCompile(`(?m)^## (\d\S+)`).FindAllStringSubmatch(string(changelog), 2)
	require.Equal(t, headings[0][1], release.Version)
	require.Equal(t, headings[1][1], previousRelease)
}
