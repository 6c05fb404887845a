package console

import (
	"slices"

	"github.com/chronik/chronik/internal/console/endpoint"
)

// routes lists the areas.
func routes() []endpoint.Route {
	return slices.Concat[[]endpoint.Route]()
}
