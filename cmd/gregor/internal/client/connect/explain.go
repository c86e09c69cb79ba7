package connect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect/clientconfig"
	"gregor/internal/problem/advice"
)

// ErrNoBroker marks a failure to connect that waiting may cure, unlike a wrong password or certificate.
var ErrNoBroker = errors.New("no broker answers")

const waitingNode = "a node that waits for the rest of its cluster serves no clients, and its log names the missing nodes"

// explainConnect adds the likely fix to the error of the first request.
func (o *Options) explainConnect(err error) error {
	servers, login := fmt.Sprint(o.target.Servers)+o.target.originSuffix(), o.target.Config.SASL
	if ticket, ok := errors.AsType[clientconfig.TicketError](err); ok {
		return fmt.Errorf("cannot log in at %s: %w", servers, ticket)
	}
	if isTimeout(err) && o.target.Config.LacksTicket() {
		return fmt.Errorf("cannot log in at %s: no KDC has answered in time; check that one can be reached over TCP, "+
			"and the kdc lines of krb5.conf", servers)
	}
	if fix := securityFix(err); fix != "" {
		if errors.Is(err, kerr.SaslAuthenticationFailed) && login != nil {
			switch login.Name() {
			case "OAUTHBEARER":
				fix = "check the token's issuer, audience and expiry; the broker's log has the reason"
			case "GSSAPI":
				fix = "check the clocks, and the broker's keytab and name rules; the broker's log has the reason"
			}
		}
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			fix += "; in a PKCS12 or JKS store, an authority that is not marked as trusted is ignored, so add it with " +
				"keytool -importcert"
		}
		return fmt.Errorf("cannot connect to %s: %w; %s", servers, err, fix)
	}
	fix := "check that it runs, or name another with -b"
	if o.target.fileFlag != "" {
		fix = "check that it runs, and bootstrap.servers in " + o.ConfigFile
	}
	network, _ := errors.AsType[*net.OpError](err)
	switch {
	case isTimeout(err) && o.dials.hasWritten.Load():
		err = errors.New("the port is open, but the request timed out")
		fix = "the broker may still be starting, or be out of file descriptors; " + waitingNode
	case isTimeout(err):
		err = errors.New("timed out")
	case network != nil && network.Op == "dial":
		err = rootCause(err)
	default:
		err = fmt.Errorf("the port is open, but a request with %s failed (%w)", o.target.Config.Protocol(), rootCause(err))
		fix = "check that security.protocol in " + o.target.flagOfFile() + " matches the listener"
		if !o.target.hasFile {
			fix = "if the listener uses TLS or SASL, give a client.properties with its security.protocol by -F"
		}
		fix += "; a broker also closes connections above max.connections or max.connections.per.ip; " + waitingNode
	}
	return fmt.Errorf("%w at %s: %w; %s", ErrNoBroker, servers, err, fix)
}

// securityFix returns "" for an error that does not come from TLS or SASL.
func securityFix(err error) string {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch op, _ := errors.AsType[*net.OpError](err); {
	case isInvalid && invalid.Reason == x509.Expired:
		return "check this machine's clock, and renew the broker's certificate or its authority, for example with " +
			"gregor security renew"
	case errors.As(err, new(x509.HostnameError)):
		return "connect by a name that the broker's certificate has"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "ssl.truststore.location must hold the authority that issued the broker's current certificate"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "check the username and password in sasl.jaas.config"
	case errors.Is(err, kerr.UnsupportedSaslMechanism), errors.Is(err, kerr.IllegalSaslState):
		return "check that security.protocol and sasl.mechanism match the listener"
	case op != nil && op.Op == "remote error": // a TLS alert
		return "check that the broker accepts the certificate in ssl.keystore.location and the TLS version"
	}
	return ""
}

// rootCause drops the client library's wrappers, which guess at the cause at length.
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// IsUnsupported reports whether the client has not sent a request because the broker does not know it.
func IsUnsupported(err error) bool {
	return err != nil && strings.Contains(err.Error(), "broker is too old") // the library does not export this error
}

// Explain rewords the errors of a client that was connected: timeouts, network errors, offline partitions and
// unsupported requests. It returns other errors as they are.
func (o *Options) Explain(err error) error {
	if IsUnsupported(err) {
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok {
			return UnsupportedError(shards.Name)
		}
		return UnsupportedError("a request of this command")
	}
	if errors.Is(err, kerr.LeaderNotAvailable) {
		return advice.Errorf("a partition has no leader; %s shows which", advice.Command("health"))
	}
	if errors.As(err, new(*kgo.ErrFirstReadEOF)) { // the library suspects TLS or SASL, but a connection has worked
		return advice.Errorf("a broker has closed a new connection, as it does above max.connections or "+
			"max.connections.per.ip, while it stops, or if it advertises a listener with another security protocol; "+
			"see %s and the broker's log", advice.Command("health"))
	}
	if !isTimeout(err) && !errors.As(err, new(*net.OpError)) {
		return err
	}
	if failed := o.dials.lastFailure.Load(); failed != nil {
		return fmt.Errorf("broker %d does not answer at %s (%v); check that it runs and its advertised.listeners",
			failed.broker.NodeID, Address(failed.broker), rootCause(failed.err))
	}
	if name := o.unanswered.name(); isTimeout(err) && name != "" {
		return fmt.Errorf("the cluster did not respond in time to %s; try a longer --timeout, unless it is a hosted "+
			"service that ignores this request", name)
	}
	if isTimeout(err) {
		return advice.Errorf("the cluster did not respond in time; try %s, or a longer --timeout",
			advice.Command("health"))
	}
	return err
}

// UnsupportedError names a request that the broker does not list.
type UnsupportedError string

func (e UnsupportedError) Error() string {
	return "the broker does not support " + string(e) + "; it is an older Kafka, or a hosted service that leaves it out"
}

// Unwrap returns errors.ErrUnsupported.
func (UnsupportedError) Unwrap() error { return errors.ErrUnsupported }

// Address returns the HOST:PORT that a broker advertises.
func Address(b kgo.BrokerMetadata) string { return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) }

// dialLog remembers which broker could not be reached. The client retries until the deadline and reports only that.
type dialLog struct {
	lastFailure atomic.Pointer[dialFailure]
	hasWritten  atomic.Bool
}

type dialFailure struct {
	broker kgo.BrokerMetadata
	err    error
}

// OnBrokerWrite implements kgo.HookBrokerWrite. Unlike OnBrokerConnect, it does not wait for a response.
func (l *dialLog) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	l.hasWritten.CompareAndSwap(false, err == nil)
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (l *dialLog) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	switch last := l.lastFailure.Load(); {
	case broker.NodeID < 0: // a seed
	case err != nil:
		l.lastFailure.Store(&dialFailure{broker, err})
	case last != nil && last.broker.NodeID == broker.NodeID:
		l.lastFailure.CompareAndSwap(last, nil)
	}
}
