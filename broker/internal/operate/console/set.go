package console

import (
	"context"

	"gregor/internal/config"
)

// Set holds the HTTP listeners of a broker. Each is nil while it is off.
type Set struct {
	Console, Registry *Server
}

// Open binds the listeners that the settings ask for, and subscribes to later settings. Shutdown must be called after
// an error too.
func (s *Set) Open(subscribe func(func(*config.Server)), c Config) (err error) {
	conf := c.Settings()
	if conf.HTTP.Address != "" {
		s.Console, err = Listen(c)
	}
	if conf.Registry.Address != "" && err == nil {
		s.Registry, err = listenRegistry(c)
	}
	subscribe(s.warnIfClosed)
	return err
}

func (s *Set) each(f func(*Server)) {
	for _, server := range []*Server{s.Console, s.Registry} {
		if server != nil {
			f(server)
		}
	}
}

// Serve begins to answer requests.
func (s *Set) Serve() { s.each((*Server).Serve) }

// Shutdown is Server.Shutdown for each listener.
func (s *Set) Shutdown(ctx context.Context) { s.each(func(server *Server) { server.Shutdown(ctx) }) }

// warnIfClosed logs the listeners that new settings close, because they now need a login and have no TLS.
func (s *Set) warnIfClosed(current *config.Server) {
	s.each(func(server *Server) {
		if server.site.in(current).LoginReason != "" && !server.encrypted() {
			server.config.Logger.Warn("the "+server.site.name+" is closed, and the broker will not start again with "+
				"these settings", "error", current.CheckHTTP())
		}
	})
}
