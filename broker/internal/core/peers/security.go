package peers

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/broker/internal/core/loglimit"
	"gregor/internal/login/lockout"
)

// ErrAuthentication says that a broker is running, but that the TLS handshake or the SASL login with it has failed.
// Trying again does not help until a setting or a credential changes, or a KDC or token server is back.
var ErrAuthentication = errors.New("authentication between brokers failed")

// AuthenticationError is an ErrAuthentication with its details.
type AuthenticationError struct {
	Cause error
	// Fix is advice for the brokers of one cluster. It is empty if Cause has its own.
	Fix string
}

func (e *AuthenticationError) Error() string {
	if e.Fix == "" {
		return fmt.Sprintf("%v: %v", ErrAuthentication, e.Cause)
	}
	return fmt.Sprintf("%v: %v; %s", ErrAuthentication, e.Cause, e.Fix)
}

// Unwrap returns ErrAuthentication and the cause.
func (e *AuthenticationError) Unwrap() []error { return []error{ErrAuthentication, e.Cause} }

// renewalPercent is the part of a SASL session after which it is renewed. Kafka's client begins at the same point.
const renewalPercent = 85

// Security protects connections to other brokers. Its functions are called for each handshake and login, so that
// renewed certificates and passwords take effect. A nil *Security means PLAINTEXT.
type Security struct {
	// TLS returns the configuration for a connection to a host. It is nil without TLS.
	TLS func(host string) (*tls.Config, error)
	// SASL returns this broker's login. It is nil without SASL.
	SASL func() (sasl.Mechanism, error)
	// Logger, which may be nil, gets an error for ErrAuthentication at most every 30 seconds.
	Logger *slog.Logger

	failureLog loglimit.Limiter
}

// Protocol returns the name of the security protocol, such as SASL_SSL.
func (s *Security) Protocol() string {
	if s == nil {
		return "PLAINTEXT"
	}
	protocol := "PLAINTEXT"
	if s.TLS != nil {
		protocol = "SSL"
	}
	if s.SASL != nil {
		protocol = "SASL_" + protocol
	}
	return protocol
}

// Secure does the handshake and the login on a new connection, for a caller that writes its own requests. The caller
// must replace the connection at renewAt, unless that is zero. After an error, plain is closed.
func (s *Security) Secure(
	ctx context.Context, plain net.Conn, address, clientID string,
) (secured net.Conn, renewAt time.Time, err error) {
	if s == nil {
		return plain, time.Time{}, nil
	}
	c, err := (&Dialer{ClientID: clientID, Security: s}).open(ctx, plain, address, nil)
	if err != nil {
		return nil, time.Time{}, err
	}
	return c.conn, c.renewAt, nil
}

// tlsConn closes without a close_notify alert, whose write could wait for a broker that has stopped reading. Kafka's
// frames have their own length, so a cut is noticed without one.
type tlsConn struct{ *tls.Conn }

func (c tlsConn) Close() error { return c.NetConn().Close() }

// certificateWatcher is a connection that ends when the other broker's certificate is revoked.
type certificateWatcher interface {
	HandshakeEnded(tls.ConnectionState) error
}

func (s *Security) handshake(ctx context.Context, plain net.Conn, address string) (net.Conn, error) {
	if s == nil || s.TLS == nil {
		return plain, nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	conf, err := s.TLS(host)
	if err != nil {
		return nil, &AuthenticationError{Cause: err}
	}
	conn := tls.Client(plain, conf)
	err = conn.HandshakeContext(ctx)
	if watcher, ok := plain.(certificateWatcher); ok && err == nil {
		err = watcher.HandshakeEnded(conn.ConnectionState())
	}
	switch {
	case err == nil:
		return tlsConn{conn}, nil
	case isInterruption(err):
		return nil, fmt.Errorf("TLS handshake: %w", err)
	default:
		return nil, explainTLS(err)
	}
}

// isInterruption reports whether a connection has ended or timed out, which says nothing about the credentials.
func isInterruption(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write"
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.ErrClosedPipe) ||
		errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// isAlert reports whether the other side has sent a TLS alert, for which crypto/tls has no type of its own.
func isAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

func explainTLS(err error) error {
	fix := "give all brokers the same ssl.enabled.protocols and ssl.cipher.suites"
	switch {
	case errors.As(err, new(x509.HostnameError)):
		fix = "that broker's certificate must name the host in its advertised.listeners"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		fix = "that broker needs a valid certificate from an authority in this broker's ssl.truststore.location"
	case errors.As(err, new(tls.RecordHeaderError)):
		fix = "that port does not speak TLS; check that broker's advertised.listeners"
	case isAlert(err):
		fix = "that broker's ssl.truststore.location must have the authority of this broker's certificate, which must " +
			"allow clientAuth and not be revoked, and both need a TLS version and cipher suite in common"
	}
	return &AuthenticationError{err, fix}
}

// explainFirstResponse explains why a secured connection did not answer its first request. Under TLS 1.3, that is
// when a client learns that its certificate was refused.
func explainFirstResponse(err error) error {
	if isAlert(err) {
		return explainTLS(err)
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("%w (if that broker is running, its log says why it has closed the connection)", err)
	}
	return err
}

func (s *Security) report(address string, err error) {
	if s != nil && errors.Is(err, ErrAuthentication) && s.Logger != nil && s.failureLog.Allow() {
		s.Logger.Error("cannot authenticate with another broker", "address", address, "error", err)
	}
}

// login runs a SASL exchange, also on a connection that has a session already (KIP-368). The caller has the turn.
func (c *Conn) login(ctx context.Context) error {
	if c.security == nil || c.security.SASL == nil {
		return nil
	}
	mechanism, err := c.security.SASL()
	if err != nil {
		return &AuthenticationError{Cause: err}
	}
	if err := c.chooseMechanism(ctx, mechanism.Name()); err != nil {
		return err
	}
	// A pause comes after the handshake, because ErrAuthentication also says that the broker is running.
	if guarded, ok := mechanism.(guardedMechanism); ok {
		return guarded.Try(ctx, c.address, func() (int, error) { return c.exchangeTokens(ctx, mechanism) })
	}
	_, err = c.exchangeTokens(ctx, mechanism)
	return err
}

// guardedMechanism is a mechanism that pauses after a refusal.
type guardedMechanism interface {
	Try(ctx context.Context, address string, exchange lockout.Attempt) error
}

func (c *Conn) exchangeTokens(ctx context.Context, mechanism sasl.Mechanism) (refusals int, err error) {
	session, token, err := mechanism.Authenticate(ctx, c.address)
	if err != nil && mechanism.Name() == "GSSAPI" { // its errors have their own fix, and the broker's log has nothing
		return 0, &AuthenticationError{Cause: detached(err)}
	}
	for done := false; err == nil && (!done || len(token) > 0); {
		var resp *kmsg.SASLAuthenticateResponse
		if resp, err = c.authenticate(ctx, token); err != nil {
			return 0, err
		}
		if code := kerr.TypedErrorForCode(resp.ErrorCode); code != nil {
			reason := cmp.Or(resp.ErrorMessage, &code.Message)
			return 1, &AuthenticationError{fmt.Errorf("the broker says %q", *reason), loginFix(mechanism.Name())}
		}
		if token = nil; !done {
			done, token, err = session.Challenge(resp.SASLAuthBytes)
		}
		if err != nil { // OAUTHBEARER and SCRAM can carry a refusal in a token
			refusals = 1
		}
	}
	if err != nil {
		return refusals, &AuthenticationError{detached(err), loginFix(mechanism.Name())}
	}
	return 0, nil
}

// detached keeps only the text of a mechanism's error, because a refused connection to a KDC or a token server must not
// look like one to the broker. A pause is never such an error.
func detached(err error) error {
	if errors.Is(err, lockout.ErrPaused) {
		return err
	}
	return errors.New(err.Error())
}

func (c *Conn) chooseMechanism(ctx context.Context, name string) error {
	// Version 0 would continue with raw tokens. Every Kafka since 1.0 has version 1.
	req := &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: name}
	kresp, err := c.roundTrip(ctx, context.Background(), req, new([]byte))
	if isAlert(err) { // on a connection that has not asked for versions, this is the first response
		return explainTLS(err)
	}
	if err != nil {
		return fmt.Errorf("SaslHandshake: %w", cmp.Or(ctx.Err(), err))
	}
	switch resp := kresp.(*kmsg.SASLHandshakeResponse); resp.ErrorCode {
	case 0:
		return nil
	case kerr.UnsupportedSaslMechanism.Code:
		return &AuthenticationError{fmt.Errorf("the broker offers only %q", resp.SupportedMechanisms),
			"add " + name + " to its sasl.enabled.mechanisms, or change sasl.mechanism.inter.broker.protocol here"}
	default:
		return &AuthenticationError{fmt.Errorf("SaslHandshake: %v", kerr.ErrorForCode(resp.ErrorCode)),
			"check that the broker's advertised.listeners names a port with SASL"}
	}
}

// authenticate sends one token, and notes when to renew the session that the response may announce.
func (c *Conn) authenticate(ctx context.Context, token []byte) (*kmsg.SASLAuthenticateResponse, error) {
	req, sent := &kmsg.SASLAuthenticateRequest{SASLAuthBytes: token}, time.Now()
	var err error
	if req.Version, err = c.Version(req); err != nil {
		return nil, err
	}
	kresp, err := c.roundTrip(ctx, context.Background(), req, new([]byte))
	if err != nil {
		return nil, fmt.Errorf("SaslAuthenticate: %w", cmp.Or(ctx.Err(), err))
	}
	resp := kresp.(*kmsg.SASLAuthenticateResponse)
	c.renewAt = time.Time{}
	if ms := min(resp.SessionLifetimeMillis, math.MaxInt32); ms > 0 {
		c.renewAt = sent.Add(time.Duration(ms) * time.Millisecond / 100 * renewalPercent)
	}
	return resp, nil
}

func loginFix(mechanism string) string {
	const jaas = "the inter-broker listener's sasl.jaas.config"
	switch {
	case strings.HasPrefix(mechanism, "SCRAM"):
		return "the username and password in " + jaas + " must be those of a " + mechanism + " user of the " +
			"cluster, and the same on all nodes that have not joined it yet; correct them, or set the user's password " +
			"with gregor security user create (on ZooKeeper, before the brokers start); if the built-in quorum's " +
			"password is lost, restart all nodes together with the new one and gregor.cluster.reset.password=true"
	case mechanism == "PLAIN":
		return "the username and password in " + jaas + " must match a user_NAME option in that broker's"
	}
	return "check " + jaas + ", and that broker's log for the reason"
}

// renewSession logs in again if the session is about to end. The caller has the turn.
func (c *Conn) renewSession(ctx context.Context) error {
	if c.renewAt.IsZero() || time.Now().Before(c.renewAt) {
		return nil
	}
	err := c.login(ctx)
	if err == nil {
		return nil
	}
	_ = c.Close()
	if c.served { // a new connection may work, for example with another user; for one that is new, it would not
		err = fmt.Errorf("%w: %w", errNotSent, err)
	}
	return fmt.Errorf("renewing the SASL session with %s: %w", c.address, err)
}
