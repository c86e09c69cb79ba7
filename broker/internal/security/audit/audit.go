package audit

import (
	"context"
	"fmt"
	"hash/fnv"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/internal/limits/recent"
	"gregor/internal/protocol"
)

// Log is the audit log of one broker. It is safe for concurrent use.
type Log struct {
	logger *slog.Logger
	now    func() time.Time

	logins, failures recent.Events[loginKey, struct{}]
	denials          recent.Events[denialKey, Denial]
	denied           [resourceTypes][operations]atomic.Int64
}

// New returns a log that writes to logger.
func New(logger *slog.Logger, now func() time.Time) *Log { return &Log{logger: logger, now: now} }

// Client is the origin of an event.
type Client struct {
	Listener string
	Address  net.Addr
	ID       string // the client id, if it is known yet
}

// Host returns the client's address without the port.
func (c Client) Host() string {
	if c.Address == nil {
		return ""
	}
	address := c.Address.String()
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

type loginKey struct {
	listener, host, mechanism, user string
	reason                          uint64 // of a failure; see reasonKind
}

// reasonKind is equal for reasons that differ only in digits, such as ports and times, which change with each attempt.
func reasonKind(reason string) uint64 {
	hash := fnv.New64a()
	for part := range strings.FieldsFuncSeq(reason, unicode.IsDigit) {
		hash.Write([]byte(part))
	}
	return hash.Sum64()
}

// Login records that a client has authenticated as a principal, spelled as ACLs compare it. The mechanism is one of
// SASL, or "SSL" for a certificate.
func (l *Log) Login(c Client, mechanism, principal string) {
	if l == nil {
		return
	}
	key := loginKey{c.Listener, c.Host(), clip(mechanism), clip(principal), 0}
	if u, ok := l.logins.Add(key.user, key, struct{}{}, l.now()); ok {
		l.logger.Info("login", u.AppendTo([]any{"principal", key.user, "mechanism", key.mechanism,
			"listener", c.Listener, "host", key.host, "client", clip(c.ID)})...)
	}
}

// LoginFailed records a failed TLS handshake or SASL exchange. The user is the name that the client claimed, if any.
// The reason must hold no secret. A failure for another reason is no repeat.
func (l *Log) LoginFailed(c Client, mechanism, user, reason string) {
	if l == nil {
		return
	}
	reason = recent.Clip(reason, maxReason)
	key := loginKey{c.Listener, c.Host(), clip(mechanism), clip(user), reasonKind(reason)}
	if u, ok := l.failures.Add(key.host, key, struct{}{}, l.now()); ok {
		l.logger.Warn("login failed", u.AppendTo([]any{"user", key.user, "mechanism", key.mechanism,
			"listener", c.Listener, "host", key.host, "client", clip(c.ID), "reason", reason})...)
	}
}

// Changed records a change of users, tokens or ACLs. What is a constant text such as "ACL added", by is the sender of
// the request, and attrs are slog's pairs of keys and values, without secrets.
func (l *Log) Changed(what string, by slog.Attr, attrs ...any) {
	if l != nil {
		l.logger.Info(what, append([]any{by}, attrs...)...)
	}
}

// Denial is an operation that the authorizer has refused.
type Denial struct {
	Client       Client
	Request      kmsg.Key
	Principal    string
	Operation    kmsg.ACLOperation
	ResourceType kmsg.ACLResourceType
	ResourceName string
	Reason       string
}

// RequestName returns Kafka's name for the request. gregor's own requests have none, and are named by their senders
// or their keys.
func (d Denial) RequestName() string {
	if d.Request == protocol.QuestionKey {
		return "Console or command"
	}
	if d.Request > kmsg.MaxKey {
		return fmt.Sprint("gregor-", d.Request.Int16())
	}
	return d.Request.Name()
}

type denialKey struct {
	principal, host, name string
	operation             kmsg.ACLOperation
	resourceType          kmsg.ACLResourceType
}

// source tells anonymous clients apart by their hosts, since they all have one principal.
func (k *denialKey) source() string {
	if k.principal == "User:ANONYMOUS" {
		return k.host
	}
	return k.principal
}

// Denied records a denial.
func (l *Log) Denied(d Denial) {
	if l == nil {
		return
	}
	if uint(d.ResourceType) < resourceTypes && uint(d.Operation) < operations {
		l.denied[d.ResourceType][d.Operation].Add(1)
	}
	d.Principal, d.ResourceName, d.Client.ID = clip(d.Principal), clip(d.ResourceName), clip(d.Client.ID)
	d.Reason = recent.Clip(d.Reason, maxReason)
	key := denialKey{d.Principal, d.Client.Host(), d.ResourceName, d.Operation, d.ResourceType}
	u, ok := l.denials.Add(key.source(), key, d, l.now())
	if !ok {
		return
	}
	level := slog.LevelInfo
	attrs := []any{"principal", d.Principal, "operation", api.OperationName(d.Operation),
		"resource", d.ResourceType.String(), "name", d.ResourceName, "request", d.RequestName(),
		"listener", d.Client.Listener, "host", key.host, "client", d.Client.ID, "reason", d.Reason}
	if d.Operation == kmsg.ACLOperationClusterAction { // a cluster cannot work if its brokers are denied this
		level = slog.LevelError
		attrs = append(attrs, "fix", "if this is a broker, add its principal to super.users")
	}
	l.logger.Log(context.Background(), level, "denied", u.AppendTo(attrs)...)
}

// RecentDenial is the last of Count denials of the same principal, host, operation and resource.
type RecentDenial struct {
	Denial
	Time  time.Time
	Count int64
}

// RecentDenials returns up to 1,000 different denials, the latest first.
func (l *Log) RecentDenials() (denials []RecentDenial) {
	if l == nil {
		return nil
	}
	for _, e := range l.denials.All() {
		denials = append(denials, RecentDenial{e.Value, e.Last, e.Count})
	}
	return denials
}

// The codes of the protocol are below these.
const resourceTypes, operations = 8, 16

// DenialCounts calls visit with the number of denials of each operation and type of resource that has had any.
func (l *Log) DenialCounts(visit func(kmsg.ACLResourceType, kmsg.ACLOperation, int64)) {
	if l == nil {
		return
	}
	for t := range resourceTypes {
		for op := range operations {
			if n := l.denied[t][op].Load(); n > 0 {
				visit(kmsg.ACLResourceType(t), kmsg.ACLOperation(op), n)
			}
		}
	}
}

// The bytes that are kept of a name and of a reason.
const maxName, maxReason = 256, 1024

func clip(text string) string { return recent.Clip(text, maxName) }
