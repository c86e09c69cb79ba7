package turnaway

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// Exceptions are what a broker still serves while it turns clients away.
type Exceptions struct {
	// Keeps reports whether a partition still works on this broker. If it is nil, none does.
	Keeps func(*replica.Partition) bool
	// Unsure says that there may be no other broker to go to. A client that comes back may then read from time to time.
	Unsure bool

	allButWrites bool
}

// Gate turns clients away while it has at least one reason to.
type Gate struct {
	server    *wire.Server
	catalog   *replica.Catalog
	logger    *slog.Logger
	diversion atomic.Pointer[Diversion] // nil without a reason

	mu      sync.Mutex
	reasons map[string]Exceptions
}

// New returns a gate that lets clients in.
func New(server *wire.Server, catalog *replica.Catalog, logger *slog.Logger) *Gate {
	return &Gate{server: server, catalog: catalog, logger: logger, reasons: map[string]Exceptions{}}
}

// Set says whether a reason holds. The reason appears in the log, as in "its disk does not work".
func (g *Gate) Set(reason string, holds bool) { g.SetExcept(reason, holds, nil, false) }

// SetExcept is Set with the fields of Exceptions, which apply while there is no other reason.
func (g *Gate) SetExcept(reason string, holds bool, keeps func(*replica.Partition) bool, unsure bool) {
	switch began, ended := g.set(reason, holds, Exceptions{Keeps: keeps, Unsure: unsure}); {
	case began:
		g.logger.Warn("this broker closes the connections of clients, so that they use the other brokers", "reason", reason)
	case ended:
		g.logger.Info("this broker serves clients again")
	}
}

// RefuseWrites is Set for the last backup before a stop. Reads and the requests between brokers are still served.
func (g *Gate) RefuseWrites(holds bool) {
	switch began, ended := g.set("the last backup", holds, Exceptions{allButWrites: true}); {
	case began:
		g.logger.Info("this broker refuses writes, so that the last backup before it or its cluster stops has them all")
	case ended:
		g.logger.Info("this broker takes writes again")
	}
}

func (g *Gate) set(reason string, holds bool, except Exceptions) (began, ended bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := len(g.reasons)
	if holds {
		g.reasons[reason] = except
	} else if delete(g.reasons, reason); len(g.reasons) == before {
		return false, false
	}
	if len(g.reasons) == 0 {
		g.diversion.Store(nil)
		g.server.TurnAway(nil)
		return false, true
	}
	d := &Diversion{catalog: g.catalog}
	for _, except := range g.reasons {
		if len(g.reasons) == 1 {
			d.except = except
		}
	}
	g.diversion.Store(d)
	g.server.TurnAway(d.rejects)
	return before == 0, false
}

// Refuses reports whether the clients of a partition are turned away. A nil Gate refuses none.
func (g *Gate) Refuses(p *replica.Partition) bool {
	if g == nil {
		return false
	}
	d := g.diversion.Load()
	return d != nil && !d.Keeps(p)
}

// Diversion returns nil unless the response to a request must lead its client to other brokers. A nil Gate has none.
func (g *Gate) Diversion(req *wire.Request) *Diversion {
	if g == nil {
		return nil
	}
	if d := g.diversion.Load(); d != nil && req.Conn != nil && !d.spares(req) {
		return d
	}
	return nil
}
