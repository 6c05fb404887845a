package console

import (
	"slices"

	"github.com/chronik/chronik/internal/console/access"
	"github.com/chronik/chronik/internal/console/cluster"
	"github.com/chronik/chronik/internal/console/configs"
	"github.com/chronik/chronik/internal/console/endpoint"
	"github.com/chronik/chronik/internal/console/groups"
	"github.com/chronik/chronik/internal/console/records"
	"github.com/chronik/chronik/internal/console/topics"
	"github.com/chronik/chronik/internal/console/transactions"
)

// routes lists the areas.
func routes() []endpoint.Route {
	return slices.Concat(
		access.Routes(),
		configs.Routes(),
		cluster.Routes(),
		groups.Routes(),
		records.Routes(),
		topics.Routes(),
		transactions.Routes(),
	)
}
