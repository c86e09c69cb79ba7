package broker

import (
	"gregor/broker/config"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/observe/console"
)

// consoleState is what a Broker keeps for the web console.
type consoleState struct {
	version string          // Config.Version, which the consoles of other brokers ask for too
	server  *console.Server // set by Start; nil without an HTTP listener
}

// HTTPAddr returns the host:port of the web console and the HTTP API, once Start has returned. It is empty unless
// gregor.http.listener is set.
func (b *Broker) HTTPAddr() string {
	if b.console.server == nil {
		return ""
	}
	return b.console.server.Addr()
}

// openConsole binds the HTTP listener, if there is one. The Kafka listeners must be open, since they read its
// certificate with their own.
func (b *Broker) openConsole(questions *relay.Registry, used func()) (err error) {
	if b.conf.HTTP.Address == "" {
		return nil
	}
	b.console.server, err = console.Listen(console.Config{
		Settings:     b.settings.Current,
		Certificates: b.listeners.TLS(),
		Users:        b.listeners.SASL().Users(),
		Relay:        questions,
		Routes:       console.Routes,
		Used:         used,
		Audit:        b.audit,
		Logger:       b.logger,
		Now:          b.now,
	})
	if err != nil {
		return err
	}
	b.settings.Subscribe(func(s *config.Server) {
		if err := s.CheckHTTP(); err != nil {
			b.logger.Warn("the console is closed, and the broker will not start again with these settings", "error", err)
		}
	})
	return nil
}
