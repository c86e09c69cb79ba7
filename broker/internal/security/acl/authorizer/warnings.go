package authorizer

import (
	"context"
	"errors"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/internal/config"
)

// warnIfUnenforced warns of stored ACLs on a broker without an authorizer, where someone may be relying on them.
func warnIfUnenforced(ctx context.Context, c Config) error {
	patterns, err := aclstore.Patterns(ctx, c.Tree)
	if err != nil {
		c.Logger.Warn("cannot tell whether the metadata has ACLs; this broker would not enforce them", "error", err)
	} else if len(patterns) > 0 {
		c.Logger.Warn("the metadata has ACLs, but this broker has no authorizer and allows every request; "+
			"set authorizer.class.name="+config.StandardAuthorizer, "resources", len(patterns))
		if c.Unenforced != nil {
			c.Unenforced()
		}
	}
	return ctx.Err()
}

// CheckSuperUsers returns an error if nobody could ever do anything, not even add the first ACL. A broker on which
// ACLs or allow.everyone.if.no.acl.found may let someone in starts with a warning, since it would work in Kafka.
// mayLogIn reports whether a SASL listener might accept a user. The authorizer may be nil.
func (a *Authorizer) CheckSuperUsers(mayLogIn func(user string) bool) error {
	if a == nil {
		return nil
	}
	for _, principal := range a.config.Settings.Authorization.SuperUsers {
		if a.WayIn(principal, mayLogIn) != "" {
			return nil
		}
	}
	_, certificates, logins := a.entrances()
	problem := "no user in super.users can log in; name one there, such as User:admin, " +
		"and create it with: gregor security user create admin --config FILE"
	if certificates {
		problem = "super.users names no user; name the principal of an administrator's certificate there"
	} else if !logins {
		problem = "no listener authenticates, so every client is User:ANONYMOUS, which is not in super.users; " +
			"add a SASL listener or client certificates, or set super.users=User:ANONYMOUS"
	}
	if a.Len() == 0 && !a.policy.AllowIfNoRule {
		return errors.New("authorizer.class.name is set, and without ACLs every request would be denied: " + problem)
	}
	a.config.Logger.Warn(problem)
	return nil
}

// WayIn says how a client could become a principal, such as "with SASL". It returns "" if none can.
func (a *Authorizer) WayIn(principal string, mayLogIn func(user string) bool) string {
	anonymous, certificates, logins := a.entrances()
	switch p, _ := acl.ParsePrincipal(principal); {
	case p.Type != "User":
	case anonymous && p.String() == api.Anonymous().String():
		return "without authentication"
	case logins && mayLogIn(p.Name):
		return "with SASL"
	case certificates:
		return "with a certificate of that name"
	}
	return ""
}

// entrances reports whether there are listeners for anonymous clients, for certificates and for SASL.
func (a *Authorizer) entrances() (anonymous, certificates, logins bool) {
	for _, l := range a.config.Settings.Listeners {
		protocol := a.config.Settings.Protocol(l.Name)
		clientAuth := strings.ToLower(a.config.Settings.Lookup(l.Name, "", "ssl.client.auth").Value)
		switch {
		case protocol.SASL():
			logins = true
		case protocol.TLS() && clientAuth == "required":
			certificates = true
		case protocol.TLS() && clientAuth == "requested":
			certificates, anonymous = true, true
		default:
			anonymous = true
		}
	}
	return anonymous, certificates, logins
}

// report logs what is wrong with nodes that have been read or written: one line for each kind of problem.
func (a *Authorizer) report(nodes []aclstore.Node) {
	var unreadable, flawed, flawedDenials, hidden firstOf
	for _, n := range nodes {
		if n.Unreadable != nil {
			unreadable.add("error", n.Unreadable)
		}
		if a.session != nil && len(n.Entries) > 0 && !aclstore.Portable(n.Pattern) {
			hidden.add("resource", n.Pattern.String())
		}
		for _, e := range n.Entries {
			switch rule := (acl.Rule{Pattern: n.Pattern, Entry: e}); {
			case rule.Flaw() == "":
			case rule.Permission == acl.Deny: // this mistake goes unnoticed, so no other may hide it
				flawedDenials.add("acl", rule.String(), "reason", rule.Flaw())
			default:
				flawed.add("acl", rule.String(), "reason", rule.Flaw())
			}
		}
	}
	logger := a.config.Logger
	unreadable.log(logger.Error, "stored ACLs cannot be read, so only super users have access to their resources; "+
		aclstore.ErrUnreadable.Error())
	flawed.log(logger.Warn, "ACLs can never match")
	flawedDenials.log(logger.Warn, "ACLs that deny can never match, so they keep nobody out")
	hidden.log(logger.Warn, "Apache Kafka brokers do not enforce ACLs on names that ZooKeeper cannot hold")
}

// firstOf counts problems and keeps the log attributes of the first.
type firstOf struct {
	count int
	attrs []any
}

func (f *firstOf) add(attrs ...any) {
	if f.count++; f.count == 1 {
		f.attrs = attrs
	}
}

func (f *firstOf) log(write func(string, ...any), message string) {
	if f.count > 0 {
		write(message, append(f.attrs, "count", f.count)...)
	}
}
