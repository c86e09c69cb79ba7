package accessview

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode/utf8"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/listing"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/audit"
)

// Denial is the last of Count denials of the same principal, host, operation and resource on one broker. At most one of
// AllowedNow, DeniedBy and Fix is set.
type Denial struct {
	Time         time.Time `json:"time"`
	Count        int64     `json:"count"`
	Broker       int32     `json:"broker"`
	Principal    string    `json:"principal"`
	Host         string    `json:"host"`
	ClientID     string    `json:"client_id"`
	Request      string    `json:"request"`
	Operation    string    `json:"operation"`
	ResourceType string    `json:"resource_type"`
	ResourceName string    `json:"resource_name"`
	Reason       string    `json:"reason"`

	AllowedNow bool `json:"allowed_now"`
	// DeniedBy is the ACL that denies it now, which no other ACL can overrule.
	DeniedBy *ACL `json:"denied_by,omitempty"`
	// Fix is the ACL that would allow it.
	Fix *ACL `json:"allowing_acl,omitempty"`
}

// DenialList is a page of the denials of all brokers.
type DenialList struct {
	listing.Page[Denial]
	Silent []relay.Unreachable `json:"silent_brokers"`
}

const denialsQuestion = relay.Question[listing.Query, listing.Page[Denial]]("access.denials")

func denialTable() listing.Table[Denial] {
	return listing.Table[Denial]{
		Name: func(d *Denial) string {
			return fmt.Sprintf("%q %s %q %s %s %d", d.Principal, d.ResourceType, d.ResourceName, d.Operation, d.Host, d.Broker)
		},
		Searched: func(d *Denial) string {
			return strings.Join([]string{d.Principal, d.Operation, d.ResourceType, d.ResourceName, d.Host, d.ClientID}, " ")
		},
		Columns: map[string]func(*Denial) listing.Value{
			"time":  func(d *Denial) listing.Value { return listing.Number(d.Time.UnixMicro()) },
			"count": func(d *Denial) listing.Value { return listing.Number(d.Count) },
		},
	}
}

// Denials returns a page of the denials that the brokers remember, by default the latest first.
func Denials(ctx context.Context, c relay.Caller, q listing.Query) (DenialList, error) {
	if err := c.Request().Check(api.Describe, api.Cluster()); err != nil { // one denial, not one on each broker
		return DenialList{}, err
	}
	q.Sort = cmp.Or(q.Sort, "-time")
	replies, silent, err := relay.AskAll(ctx, c, denialsQuestion, q)
	if err != nil {
		return DenialList{}, err
	}
	pages := make([]listing.Page[Denial], len(replies))
	for i, reply := range replies {
		pages[i] = reply.Value
	}
	page, err := denialTable().Merge(pages, q)
	return DenialList{page, silent}, err
}

func (c Config) denials(_ context.Context, req api.Request, q listing.Query) (listing.Page[Denial], error) {
	if err := c.check(req, api.Describe); err != nil {
		return listing.Page[Denial]{}, err
	}
	policy, rules := c.ACLs.InForce()
	recent := c.Audit.RecentDenials()
	all := make([]Denial, len(recent))
	for i, d := range recent {
		all[i] = denialOf(d, policy, rules)
		all[i].Broker = c.NodeID
	}
	return denialTable().Page(all, q)
}

func denialOf(d audit.RecentDenial, policy *acl.Policy, rules *acl.Set) Denial {
	out := Denial{
		Time: d.Time, Count: d.Count, Principal: d.Principal, Host: d.Client.Host(), ClientID: d.Client.ID,
		Request: d.RequestName(), Operation: api.OperationName(d.Operation),
		ResourceType: d.ResourceType.String(), ResourceName: d.ResourceName, Reason: d.Reason,
	}
	if !isExact(d.Principal) || !isExact(d.ResourceName) {
		return out
	}
	q := acl.Question{Operation: d.Operation, Type: d.ResourceType, Name: d.ResourceName}
	q.Principal, _ = acl.ParsePrincipal(d.Principal)
	q.Host, _ = netip.ParseAddr(out.Host) // without an address, only the rules for all hosts fit
	decision := policy.Decide(rules, q)
	fix := acl.Rule{
		Pattern: acl.Pattern{Type: q.Type, Kind: acl.Literal, Name: q.Name},
		Entry:   acl.Entry{Principal: d.Principal, Host: acl.Wildcard, Operation: q.Operation, Permission: acl.Allow},
	}
	if d.Principal == api.Anonymous().String() { // only the address tells this client from anyone else
		fix.Host = out.Host
	}
	switch rule, byRule := decision.Rule(); {
	case decision.Allowed:
		out.AllowedNow = true
	case byRule:
		out.DeniedBy = new(aclOf(rule))
	case fix.Name == acl.Wildcard || fix.Principal == acl.Everyone:
		// The client has chosen a name that would turn the offer into a right on everything, or for everyone.
	case fix.Check() == nil:
		out.Fix = new(aclOf(fix))
	}
	return out
}

// isExact reports whether a name is still what the client sent, after the audit log has kept it and JSON has carried it.
func isExact(name string) bool { return utf8.ValidString(name) && !strings.HasSuffix(name, "...") }
