package broker

import (
	"slices"

	"gregor/broker/internal/cluster"
	"gregor/broker/internal/console/clientweb"
	"gregor/broker/internal/console/groupweb"
	"gregor/broker/internal/console/openapi"
	"gregor/broker/internal/console/overviewweb"
	"gregor/broker/internal/console/recordweb"
	"gregor/broker/internal/console/topicweb"
	"gregor/broker/internal/console/txnweb"
	"gregor/broker/internal/console/web"
	"gregor/broker/internal/inspect/groupview"
	"gregor/broker/internal/inspect/history"
	"gregor/broker/internal/relay"
)

// inspected are the parts that the console and `gregor explain` look into, apart from those that a Broker keeps.
type inspected struct {
	monitored
	questions   *relay.Registry
	groupSource *groupview.Source
	history     *history.Recorder // nil without an HTTP listener
}

// serveQuestions registers what the console and the commands can ask this broker. It answers them with or without an
// HTTP listener, since the console of another broker may ask.
func (b *Broker) serveQuestions(parts monitored) inspected {
	in := inspected{monitored: parts, questions: b.newRelay()}
	b.router.Add(in.questions.Routes()...)

	in.groupSource = b.newGroupSource(in)
	in.history = b.startHistory(in)
	groupview.Register(in.questions, in.groupSource, in.history)
	b.serveGroupExplanations(in)
	b.serveBrokerView(in)
	b.serveTopicView(in)
	b.serveRecordView(in)
	b.serveTxnView(in)
	b.serveClientView(in)
	return in
}

// newRelay returns a registry that asks other brokers over connections of its own.
func (b *Broker) newRelay() *relay.Registry {
	others := cluster.Concurrent(b.newPeerClient)
	b.stops = append(b.stops, func() { others.Close() })
	return relay.New(relay.Config{
		Router:    b.router,
		Quotas:    b.quotas,
		Cluster:   b.cluster,
		Peers:     others,
		Listener:  b.listeners.InterBroker,
		Clustered: b.usesZooKeeper(),
		Logger:    b.logger,
	})
}

// consoleRoutes returns the pages and the JSON routes of all subjects.
func consoleRoutes() []web.Route {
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
