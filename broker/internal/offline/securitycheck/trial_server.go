package securitycheck

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/security/sasl"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/wire"
)

// trialTimeout allows for a KDC or an identity provider.
const trialTimeout = 10 * time.Second

// trialServer is a copy of a listener for one connection. It has the broker's own TLS and SASL code, but a loopback port
// that the system picks, so the broker may be running. It serves nothing beyond the login.
type trialServer struct {
	*sasl.Listener // nil without SASL
	server         *wire.Server
	address        net.Addr

	user    atomic.Pointer[string]
	refusal atomic.Pointer[error] // clients are not told why
}

func startTrialServer(conf *config.Server, t target) (s *trialServer, err error) {
	router := api.NewRouter(quota.New(1, time.Second))
	router.Add(authn.Routes()...)
	router.Add(api.Route{Key: kmsg.ApiVersions, MaxVersion: 3, Handle: api.Respond(loginVersions)})
	s = &trialServer{Listener: t.logins}
	if s.server, err = wire.New(wire.Config{Handler: router, Supports: router.Supports}); err != nil {
		return nil, err
	}
	if s.address, err = s.server.Listen(t.name, "127.0.0.1:0", s.protection(conf, t)); err != nil {
		return nil, err
	}
	s.server.Serve()
	return s, nil
}

func loginVersions(context.Context, api.Request, *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	for _, r := range authn.Routes() {
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: r.Key.Int16(), MaxVersion: r.MaxVersion})
	}
	return resp
}

func (s *trialServer) protection(conf *config.Server, t target) *wire.Protection {
	l := &authn.Listener{
		Name: t.name, Settings: func() *config.Server { return conf },
		Audit: audit.New(slog.New(slog.DiscardHandler), time.Now), Now: time.Now,
	}
	if t.certificates != nil {
		l.Certificates = t.certificates
	}
	if t.logins != nil {
		l.Mechanisms = s
	}
	p := l.Protection()
	p.TLS, p.FailureDelay = t.server, 0
	p.HandshakeFailed = func(_ *wire.ConnInfo, err error) { s.noteRefusal(err) }
	newSession := p.NewSession
	p.NewSession = func(conn *wire.ConnInfo, handshake *tls.ConnectionState) (wire.Session, error) {
		session, err := newSession(conn, handshake)
		s.noteRefusal(err)
		return session, err
	}
	return p
}

func (s *trialServer) noteRefusal(err error) {
	if err != nil {
		s.refusal.CompareAndSwap(nil, &err)
	}
}

// Begin implements authn.Mechanisms.
func (s *trialServer) Begin(mechanism string) (sasl.Exchange, bool) {
	exchange, enabled := s.Listener.Begin(mechanism)
	return observedExchange{exchange, s}, enabled
}

type observedExchange struct {
	sasl.Exchange
	server *trialServer
}

func (e observedExchange) Step(token []byte) ([]byte, *sasl.Identity, error) {
	response, id, err := e.Exchange.Step(token)
	e.server.noteRefusal(err)
	if id != nil {
		e.server.user.Store(&id.Name)
	}
	return response, id, err
}

// connectOnce connects as if the server were at host, for which Kerberos gets its ticket, and then stops the server.
func (s *trialServer) connectOnce(ctx context.Context, host string, security *peers.Security) error {
	dialer := peers.Dialer{
		ClientID: "gregor-security-check", Security: security, Timeout: trialTimeout,
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, s.address.String())
		},
	}
	conn, err := dialer.Dial(ctx, []meta.Endpoint{{Protocol: security.Protocol(), Host: host}}, nil)
	if err == nil {
		_ = conn.Close() // no request is in flight
	}
	_ = s.server.Shutdown(ctx) // it fails only if ctx has ended
	return err
}
