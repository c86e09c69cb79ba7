package console

import (
	"slices"

	"gregor/broker/internal/observe/console/accessweb"
	"gregor/broker/internal/observe/console/clientweb"
	"gregor/broker/internal/observe/console/groupweb"
	"gregor/broker/internal/observe/console/mirrorweb"
	"gregor/broker/internal/observe/console/moveweb"
	"gregor/broker/internal/observe/console/openapi"
	"gregor/broker/internal/observe/console/overviewweb"
	"gregor/broker/internal/observe/console/recordweb"
	"gregor/broker/internal/observe/console/schemaweb"
	"gregor/broker/internal/observe/console/settingsweb"
	"gregor/broker/internal/observe/console/topicweb"
	"gregor/broker/internal/observe/console/txnweb"
	"gregor/broker/internal/observe/console/web"
)

// Routes returns the pages and the JSON routes of all subjects.
func Routes() []web.Route {
	return slices.Concat(
		accessweb.Routes(),
		clientweb.Routes(),
		groupweb.Routes(),
		mirrorweb.Routes(),
		moveweb.Routes(),
		openapi.Routes(),
		overviewweb.Routes(),
		recordweb.Routes(),
		schemaweb.Routes(),
		settingsweb.Routes(),
		topicweb.Routes(),
		txnweb.Routes(),
	)
}
