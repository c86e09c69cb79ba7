package authorizer

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/audit"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Config is what an Authorizer uses.
type Config struct {
	Settings *config.Server
	// Tree is shared with other brokers if it is a metatree.Tree.
	Tree meta.Tree
	// SameCluster returns an error if the tree has been emptied or replaced, which would look as if there were no ACLs.
	SameCluster func(context.Context) error
	Audit       *audit.Log
	Jobs        *jobs.Supervisor
	Logger      *slog.Logger
	Now         func() time.Time
	// Unenforced, if set, is called by Start if ACLs are stored and the settings ask for no authorizer.
	Unenforced func()
}

// Authorizer implements api.Authorizer.
type Authorizer struct {
	config  Config
	policy  acl.Policy
	rules   atomic.Pointer[acl.Set]
	session metatree.Tree   // nil on the embedded tree
	events  *metatree.Queue // likewise

	withoutMetadata bool // see Interim

	changing sync.Mutex
	// The rest is guarded by changing.
	inSync        bool            // no notification has been missed
	expired       <-chan struct{} // of the session in which all rules were last read
	notifications []*metatree.Notifications
}

// Start loads the ACLs and follows their changes. It returns nil if the settings ask for no authorizer.
func Start(ctx context.Context, c Config) (*Authorizer, error) {
	if !c.Settings.Authorization.Enabled {
		return nil, warnIfUnenforced(ctx, c)
	}
	a := newAuthorizer(c)
	a.session, _ = c.Tree.(metatree.Tree)
	if err := a.load(ctx); err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

func newAuthorizer(c Config) *Authorizer {
	a := &Authorizer{config: c}
	a.policy = acl.Policy{SuperUsers: map[acl.Principal]bool{}, AllowIfNoRule: c.Settings.Authorization.AllowIfNoACL}
	for _, text := range c.Settings.Authorization.SuperUsers {
		principal, _ := acl.ParsePrincipal(text)
		a.policy.SuperUsers[principal] = true
	}
	return a
}

// Close stops following changes. The authorizer may be nil.
func (a *Authorizer) Close() {
	if a != nil && a.events != nil {
		a.events.Close()
	}
}

// Len returns the number of ACLs in force. The authorizer may be nil.
func (a *Authorizer) Len() int {
	if a == nil {
		return 0
	}
	return a.rules.Load().Len()
}

// Authorize implements api.Authorizer.
func (a *Authorizer) Authorize(req api.Request, op kmsg.ACLOperation, on api.Resource) bool {
	d := a.policy.Decide(a.rules.Load(), question(req, op, on))
	if !d.Allowed {
		a.config.Audit.Denied(audit.Denial{
			Client: client(req), Request: kmsg.Key(req.Key), Principal: req.Principal.String(),
			Operation: op, ResourceType: on.Type, ResourceName: on.Name, Reason: a.reason(d),
		})
	}
	return d.Allowed
}

// Permits implements api.Authorizer.
func (a *Authorizer) Permits(req api.Request, op kmsg.ACLOperation, on api.Resource) bool {
	return a.policy.Decide(a.rules.Load(), question(req, op, on)).Allowed
}

// PermitsSome implements api.Authorizer.
func (a *Authorizer) PermitsSome(req api.Request, op kmsg.ACLOperation, t kmsg.ACLResourceType) bool {
	return a.policy.AllowsSome(a.rules.Load(), question(req, op, api.Resource{Type: t}))
}

func question(req api.Request, op kmsg.ACLOperation, on api.Resource) acl.Question {
	return acl.Question{
		Principal: acl.Principal{Type: req.Principal.Type, Name: req.Principal.Name},
		Host:      req.Host(), Operation: op, Type: on.Type, Name: on.Name,
	}
}

func client(req api.Request) audit.Client {
	if req.Conn == nil {
		return audit.Client{ID: req.ClientID}
	}
	return audit.Client{Listener: req.Conn.Listener, Address: req.Conn.Remote, ID: req.ClientID}
}

// publish puts into force a set that is base with these nodes.
func (a *Authorizer) publish(base *acl.Set, nodes []aclstore.Node) {
	for _, n := range nodes {
		if n.Unreadable != nil {
			base = base.WithUnreadable(n.Pattern)
		} else {
			base = base.With(n.Pattern, n.Entries)
		}
	}
	a.rules.Store(base)
}
