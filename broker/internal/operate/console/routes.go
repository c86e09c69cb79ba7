package console

import (
	"slices"

	"gregor/broker/internal/operate/console/accessweb"
	"gregor/broker/internal/operate/console/clientweb"
	"gregor/broker/internal/operate/console/debugweb"
	"gregor/broker/internal/operate/console/groupweb"
	"gregor/broker/internal/operate/console/mirrorweb"
	"gregor/broker/internal/operate/console/moveweb"
	"gregor/broker/internal/operate/console/openapi"
	"gregor/broker/internal/operate/console/overviewweb"
	"gregor/broker/internal/operate/console/queueweb"
	"gregor/broker/internal/operate/console/recordweb"
	"gregor/broker/internal/operate/console/schemaweb"
	"gregor/broker/internal/operate/console/settingsweb"
	"gregor/broker/internal/operate/console/topicweb"
	"gregor/broker/internal/operate/console/txnweb"
	"gregor/broker/internal/operate/console/web"
)

// Routes returns the pages and the JSON routes of all subjects.
func Routes() []web.Route {
	return slices.Concat(
		accessweb.Routes(),
		clientweb.Routes(),
		debugweb.Routes(),
		groupweb.Routes(),
		mirrorweb.Routes(),
		moveweb.Routes(),
		openapi.Routes(),
		overviewweb.Routes(),
		queueweb.Routes(),
		recordweb.Routes(),
		schemaweb.Routes(),
		settingsweb.Routes(),
		topicweb.Routes(),
		txnweb.Routes(),
	)
}
