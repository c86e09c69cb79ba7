package relay

import (
	"net"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/internal/protocol"
	"gregor/wire"
)

// ConsoleClientID is the client id of the console and the HTTP API, in quotas and in the audit log.
const ConsoleClientID = "gregor-http"

// Caller acts as one user from one address. It is immutable and safe for concurrent use.
type Caller struct {
	registry     *Registry
	clientID     string
	conn         *wire.ConnInfo // its Session is an identity
	unrestricted bool
	authorized   bool
	listener     string // see OnListener
}

// NewCaller returns the Caller for a user of the console. Without a login, the principal is api.Anonymous.
func (r *Registry) NewCaller(principal api.Principal, from netip.AddrPort) Caller {
	return r.newCaller(principal, net.TCPAddrFromAddrPort(from), ConsoleClientID)
}

// Self returns the Caller for this broker. A question without a principal is from the user that it logs in as.
func (r *Registry) Self() Caller { return r.NewCaller(api.Principal{}, netip.AddrPort{}) }

// Unrestricted is like Self, but this broker's own answers to it are not subject to ACLs.
func (r *Registry) Unrestricted() Caller {
	c := r.Self()
	c.unrestricted = true
	return c
}

// Caller returns the Caller for the sender of a question, so that the answer can ask other brokers in turn.
func (r *Registry) Caller(req api.Request) Caller {
	c := r.newCaller(req.Principal, req.Conn.Remote, req.ClientID)
	c.unrestricted = req.Unrestricted() && req.Principal == api.Principal{}
	if req.FromBroker {
		c.conn.SoftwareName, c.conn.SoftwareVersion = protocol.SoftwareName, protocol.BrokerSoftwareVersion
	}
	return c
}

// Authorized returns a Caller whose requests through [Send] pass the ACLs of every broker. It is for the steps of an
// operation that the user has the right to as a whole, and the user must have no say in their content.
func (c Caller) Authorized() Caller {
	c.authorized = true
	return c
}

// OnListener returns a Caller whose requests through [Forward] are logged with the listener that the client has used.
func (c Caller) OnListener(name string) Caller {
	c.listener = name
	return c
}

func (r *Registry) newCaller(principal api.Principal, from net.Addr, clientID string) Caller {
	// Metadata and FindCoordinator hide the brokers that lack the client's listener. Every broker has this one.
	listener, local := r.config.Listener()
	conn := &wire.ConnInfo{Listener: listener, Local: local, Remote: from, Session: identity{principal}}
	return Caller{registry: r, clientID: clientID, conn: conn}
}

// Request returns an empty request from the user, for checking rights on this broker.
func (c Caller) Request() api.Request {
	req := &wire.Request{Key: int16(questionKey), ClientID: c.clientID, Conn: c.conn}
	if c.unrestricted {
		return api.Request{Request: req, FromBroker: c.principal() == api.Principal{}}
	}
	return c.registry.config.Router.Identify(req)
}

// Cluster returns the live brokers, the controller and the id of this broker.
func (c Caller) Cluster() *cluster.Snapshot { return c.registry.config.Cluster.Snapshot() }

// Throttled returns how long the user has to pause because earlier calls, to any broker, have exceeded a quota.
func (c Caller) Throttled() time.Duration { return c.registry.throttles.left(c.client()) }

func (c Caller) principal() api.Principal { return c.conn.Session.(identity).principal }

func (c Caller) client() client { return client{c.principal().Name, c.clientID} }

func (c Caller) wireRequest(body kmsg.Request, size int, wake func()) *wire.Request {
	return &wire.Request{
		Key: body.Key(), Version: body.GetVersion(), ClientID: c.clientID, Body: body, Size: size, Conn: c.conn, Wake: wake,
	}
}

// Relayed reports whether a request comes from a Caller instead of a client's connection.
func Relayed(req api.Request) bool {
	_, relayed := req.Conn.Session.(identity)
	return relayed
}

// identity is the session of a user who has logged in elsewhere.
type identity struct{ principal api.Principal }

func (i identity) Identity() (api.Principal, bool) {
	return i.principal, i.principal != api.Anonymous()
}
func (identity) Phase() wire.Phase       { return wire.LoggedIn }
func (identity) MaxLoginFrame() int32    { return 0 }
func (identity) Admit(int16) error       { return nil }
func (identity) Token([]byte) []byte     { return nil }
func (identity) BeginKerberos(byte) bool { return false }
func (identity) UsesKerberos() bool      { return false }
func (i identity) User() string          { return i.principal.String() }
func (identity) Close()                  {}
