package manual

import (
	"context"
	"errors"
	"os"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/pages"
)

// InstallPages installs the commands that the manual's examples use.
func InstallPages(ctx context.Context, t *toolchain.Tools) error {
	return errors.Join(toolchain.InstallKcat(ctx, t), t.Need(ctx, "curl", "curl"), t.Need(ctx, "openssl", "openssl"),
		t.Need(ctx, "ip", "iproute2"))
}

// RunPages runs the examples of README and of the pages in docs.
func RunPages(s *harness.Suite) {
	all, err := pages.WithExamples(s.Tools.Checkout())
	s.Check("pages have examples", func(c *harness.Check) {
		c.NoError(err)
		if len(all) < 3 {
			c.Failf("only %q have examples between ```sh and ```", all)
		}
	})
	for _, page := range all {
		s.Check(page, func(c *harness.Check) {
			dir, err := os.MkdirTemp("", "pages-")
			c.NoError(err)
			defer func() { _ = os.RemoveAll(dir) }()
			printed, err := pages.Run(c.Ctx, c.Tools.Checkout(), page, dir)
			if err != nil {
				c.Note(printed)
			}
			c.NoError(err)
		})
	}
}
