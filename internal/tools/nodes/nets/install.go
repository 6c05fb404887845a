//go:build linux

package nets

import (
	"context"
	"errors"

	"github.com/chronik/chronik/internal/tools/nodes/install"
)

// Install installs nft and ip, which a Network runs, unless the machine has them.
func Install(ctx context.Context, place *install.Place) error {
	return errors.Join(place.Need(ctx, "nft", "nftables"), place.Need(ctx, "ip", "iproute2"))
}
