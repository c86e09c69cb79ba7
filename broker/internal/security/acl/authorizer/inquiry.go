package authorizer

import (
	"encoding/json"
	"net/netip"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/acl"
	"gregor/internal/protocol"
)

// inquire answers a request that has ExplainACLTag or DenialsTag, and otherwise reports that nothing was asked.
func (a *Authorizer) inquire(r *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) (asked bool, err error) {
	var tag uint32
	r.UnknownTags.Each(func(t uint32, _ []byte) {
		if t == protocol.ExplainACLTag || t == protocol.DenialsTag {
			tag = t
		}
	})
	var answer any
	switch {
	case !r.IsFlexible() || tag == 0:
		return false, nil
	case tag == protocol.DenialsTag:
		answer = a.denials()
	default:
		if answer, err = a.explain(r); err != nil {
			return true, err
		}
	}
	data, err := json.Marshal(answer)
	resp.UnknownTags.Set(tag, data)
	return true, err
}

const maxNearMisses = 20

func (a *Authorizer) explain(r *kmsg.DescribeACLsRequest) (e protocol.ACLVerdict, err error) {
	if r.ResourceName == nil || r.Principal == nil || r.Operation == kmsg.ACLOperationAll {
		return e, kafkaerr.New(kerr.InvalidRequest, "an explanation needs a principal, one operation and a resource")
	}
	asked := acl.Rule{
		Pattern: acl.Pattern{Type: r.ResourceType, Kind: acl.Literal, Name: *r.ResourceName},
		Entry:   acl.Entry{Principal: *r.Principal, Operation: r.Operation, Permission: acl.Allow},
	}
	q := acl.Question{Operation: asked.Operation, Type: asked.Type, Name: asked.Name}
	q.Principal, _ = acl.ParsePrincipal(asked.Principal)
	if err = asked.CheckForm(); err == nil && r.Host != nil {
		q.Host, err = netip.ParseAddr(*r.Host)
	}
	if err != nil {
		return e, kafkaerr.New(kerr.InvalidRequest, "%.500v", err)
	}
	rules := a.rules.Load()
	d := a.policy.Decide(rules, q)
	_, byRule := d.Rule()
	e = protocol.ACLVerdict{Allowed: d.Allowed, Reason: a.policy.Reason(d), DeniedByACL: byRule && !d.Allowed}
	for _, miss := range rules.NearMisses(q, maxNearMisses) {
		e.NearMisses = append(e.NearMisses, protocol.NearMiss{ACL: miss.Rule.String(), Difference: miss.Difference})
	}
	return e, nil
}

func (a *Authorizer) denials() []protocol.Denial {
	all := []protocol.Denial{}
	for _, d := range a.config.Audit.RecentDenials() {
		all = append(all, protocol.Denial{
			Time: d.Time, Count: d.Count, Principal: d.Principal, Host: d.Client.Host(), ClientID: d.Client.ID,
			Request: d.RequestName(), Operation: api.OperationName(d.Operation),
			ResourceType: d.ResourceType.String(), ResourceName: d.ResourceName, Reason: d.Reason,
		})
	}
	return all
}
