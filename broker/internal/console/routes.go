package console

import (
	"slices"

	"gregor/broker/internal/console/clientweb"
	"gregor/broker/internal/console/groupweb"
	"gregor/broker/internal/console/openapi"
	"gregor/broker/internal/console/overviewweb"
	"gregor/broker/internal/console/recordweb"
	"gregor/broker/internal/console/topicweb"
	"gregor/broker/internal/console/txnweb"
	"gregor/broker/internal/console/web"
)

// Routes returns the pages and the JSON routes of all subjects.
func Routes() []web.Route {
	return slices.Concat(
		clientweb.Routes(),
		groupweb.Routes(),
		openapi.Routes(),
		overviewweb.Routes(),
		recordweb.Routes(),
		topicweb.Routes(),
		txnweb.Routes(),
	)
}
