package wire

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"
)

// The limits of a client that has not logged in. Anyone who can reach the port is such a client.
const (
	handshakeTimeout = 10 * time.Second
	loginTimeout     = 30 * time.Second // from the end of the TLS handshake, if there is one
	// maxHandshakeBytes leaves room for the longest certificate chain that Java takes, 32 KiB. Without it, crypto/tls
	// would hold up to 256 KiB for each connection.
	maxHandshakeBytes = 40 << 10
	// maxLoginFrames is enough for ApiVersions at two versions and the longest SASL exchange, several times over.
	maxLoginFrames = 16
	// loginBytes is Config.QueuedBytes for all these clients together, so that they cannot take the others' memory.
	loginBytes = 4 << 20
	// rejectionLinger is how long the connection of a rejected client outlives the response, but never longer than
	// Protection.FailureDelay. kafka-python discards a response that it reads together with the end of the connection.
	rejectionLinger = 100 * time.Millisecond
)

// Protection is what a listener demands of its clients. Its functions are called concurrently.
type Protection struct {
	// TLS is nil on a listener without encryption.
	TLS *tls.Config
	// HandshakeFailed, which may be nil, is told why a TLS handshake failed.
	HandshakeFailed func(conn *ConnInfo, err error)
	// NewSession is called before the first request. State is nil without TLS. An error ends the connection. If
	// NewSession is nil, every client is served.
	NewSession func(conn *ConnInfo, state *tls.ConnectionState) (Session, error)
	// FailureDelay is how long a rejected client waits for its response (connection.failed.authentication.delay.ms).
	FailureDelay time.Duration
}

// Phase is how far a login has come.
type Phase int8

// The phases of a Session.
const (
	// LoggingIn limits the size of frames and, until the first login, their number and the time.
	LoggingIn Phase = iota
	// ExchangingTokens is LoggingIn after SaslHandshake v0: frames have no header, and go to Session.Token.
	ExchangingTokens
	// LoggedIn has no limits of its own.
	LoggedIn
	// Rejected ends the connection after Protection.FailureDelay and the response to the last request.
	Rejected
)

// Session is the state of one connection's login. The Handler finds it in ConnInfo and advances it. Its methods are
// called on the connection's goroutine.
type Session interface {
	// Phase is asked after each request and token.
	Phase() Phase
	// MaxLoginFrame returns the size of the largest frame during a login (sasl.server.max.receive.size).
	MaxLoginFrame() int32
	// Admit is asked when the header of a request has arrived, and again before the request is parsed. An error ends
	// the connection, and its text is logged.
	Admit(key int16) error
	// Token answers a frame without a header. The token is valid until Token returns. Nothing is sent if the
	// session is Rejected afterwards.
	Token(token []byte) (response []byte)
	// BeginKerberos reports whether a frame before the login, which begins with this byte, is the first token of
	// GSSAPI. That may come without a SaslHandshake.
	BeginKerberos(first byte) bool
	// UsesKerberos reports whether the mechanism is GSSAPI. Of its tokens without a header, one may be empty, and the
	// last gets no response.
	UsesKerberos() bool
	// User is asked after the first login, for Connection.User.
	User() string
	// Close is called when the connection has ended.
	Close()
}

// guard is the part of a connection that only protected listeners have.
type guard struct {
	*Protection
	phase  Phase
	frames int         // handled before the first login
	timer  *time.Timer // closes the connection; nil after the first login
	late   atomic.Bool // the timer has done so
}

// establish does the TLS handshake and starts the session.
func (c *conn) establish() *ending {
	g := c.guard
	c.budget = &c.srv.loginBudget
	g.timer = time.AfterFunc(c.srv.handshakeTimeout, func() {
		g.late.Store(true)
		c.nc.Close() //nolint:errcheck // ends what blocks; the connection's goroutine reports the end
		c.wake()
	})
	var state *tls.ConnectionState
	if g.TLS != nil {
		if e := c.handshake(); e != nil {
			return e
		}
		state = new(c.tls.conn.ConnectionState())
		c.info.ServerName = state.ServerName
	}
	g.timer.Reset(c.srv.loginTimeout)
	if g.NewSession == nil {
		c.enter(LoggedIn)
		return nil
	}
	session, err := g.NewSession(&c.info, state)
	if err != nil {
		return end(reasonLoginFailed, err.Error())
	}
	c.info.Session = session
	c.enter(session.Phase())
	return nil
}

// enter moves the connection to a phase, between two frames.
func (c *conn) enter(phase Phase) {
	g := c.guard
	g.phase = phase
	switch {
	case phase == Rejected:
		c.last = end(reasonLoginFailed, "")
		c.drop()
		c.srv.pause(g.FailureDelay)
	case g.timer == nil:
	case phase == LoggedIn:
		g.timer.Stop()
		g.timer = nil
		c.usage.noteLogin(c.info.Session)
		if c.held > 0 { // only the start of the next frame is left in a large buffer
			c.rebuffer(c.in.w - c.in.r)
		}
		c.budget = c.budgetAfterLogin()
	default:
		c.earned = 0
		if g.frames++; g.frames > maxLoginFrames {
			c.last = end(reasonNotAdmitted, fmt.Sprintf("sent %d requests without logging in", maxLoginFrames))
		}
	}
}

// loginFrameSize judges the length of a frame during a login. A token needs no further checks.
func (c *conn) loginFrameSize(size int32) *ending {
	least, most := int32(minFrame), min(c.info.Session.MaxLoginFrame(), c.srv.cfg.MaxFrame)
	if c.guard.phase == ExchangingTokens {
		least, c.frame.token, c.frame.checked = 1, true, true
		if c.info.Session.UsesKerberos() {
			least = 0
		}
	}
	if size < least || size > most {
		return end(reasonBadFrame, fmt.Sprintf("length %d before the SASL login, allowed are %d to %d (sasl.server.max.receive.size)",
			size, least, most))
	}
	return nil
}

// admit asks the session whether the request at the front of in may be served.
func (c *conn) admit() *ending {
	if c.info.Session == nil {
		return nil
	}
	h := c.header()
	if err := c.info.Session.Admit(h.key); err != nil {
		return endBy(reasonNotAdmitted, err.Error(), h.key, h.version)
	}
	return nil
}

// handleInSession is handle for a connection that has a session.
func (c *conn) handleInSession() {
	session := c.info.Session
	if c.frame.token {
		c.handleToken()
	} else if c.last = c.admit(); c.last == nil {
		c.handle()
	}
	if c.last == nil {
		c.enter(session.Phase())
	}
}

func (c *conn) handleToken() {
	start := c.in.r + 4
	response := c.info.Session.Token(c.in.buf.b[start : start+c.frame.size : start+c.frame.size])
	if c.info.Session.Phase() != Rejected && (len(response) > 0 || !c.info.Session.UsesKerberos()) {
		c.startOut()
		c.out.Buf = append(binary.BigEndian.AppendUint32(c.out.Buf, uint32(len(response))), response...)
		c.unsent++
	}
	c.consume()
}

// close stops the timer. It returns e, or the true reason if the timer has closed the connection.
func (g *guard) close(e *ending) *ending {
	if g.timer != nil {
		g.timer.Stop()
	}
	if g.late.Load() && e.reason.quiet() {
		return end(reasonLoginTimeout, fmt.Sprintf("allowed are %v for the TLS handshake and %v for the SASL login",
			handshakeTimeout, loginTimeout))
	}
	return e
}
