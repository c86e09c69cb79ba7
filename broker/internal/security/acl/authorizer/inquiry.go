package authorizer

import (
	"encoding/json"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/acl"
)

// Kafka's protocol cannot ask why something is denied. The gregor command asks with a tagged field in DescribeAcls v2
// or later, so the same right is needed as for listing the ACLs. The response has JSON under the same tag. Apache
// Kafka ignores these tags; it numbers its own from 0.
const (
	// explainTag turns the filter into a question: its name, principal and operation are required, its host is not.
	explainTag = 0x6772
	// denialsTag asks for the recent denials of this broker.
	denialsTag = 0x6773
)

// inquire answers a request that has one of the tags, and otherwise reports that nothing was asked.
func (a *Authorizer) inquire(r *kmsg.DescribeACLsRequest, resp *kmsg.DescribeACLsResponse) (asked bool, err error) {
	var tag uint32
	r.UnknownTags.Each(func(t uint32, _ []byte) {
		if t == explainTag || t == denialsTag {
			tag = t
		}
	})
	var answer any
	switch {
	case !r.IsFlexible() || tag == 0:
		return false, nil
	case tag == denialsTag:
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

type explanation struct {
	Allowed bool   `json:"allowed"`
	Reason  string `json:"reason"`
	// DeniedByACL means that no further ACL can allow the operation.
	DeniedByACL bool       `json:"denied_by_acl"`
	NearMisses  []nearMiss `json:"near_misses"`
}

type nearMiss struct {
	ACL        string `json:"acl"`
	Difference string `json:"difference"`
}

const maxNearMisses = 20

func (a *Authorizer) explain(r *kmsg.DescribeACLsRequest) (e explanation, err error) {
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
	e = explanation{Allowed: d.Allowed, Reason: a.policy.Reason(d), DeniedByACL: byRule && !d.Allowed}
	for _, miss := range rules.NearMisses(q, maxNearMisses) {
		e.NearMisses = append(e.NearMisses, nearMiss{miss.Rule.String(), miss.Difference})
	}
	return e, nil
}

type denial struct {
	Time         time.Time `json:"time"`
	Count        int64     `json:"count"`
	Principal    string    `json:"principal"`
	Host         string    `json:"host"`
	ClientID     string    `json:"client_id"`
	Request      string    `json:"request"`
	Operation    string    `json:"operation"`
	ResourceType string    `json:"resource_type"`
	ResourceName string    `json:"resource_name"`
	Reason       string    `json:"reason"`
}

func (a *Authorizer) denials() []denial {
	all := []denial{}
	for _, d := range a.config.Audit.RecentDenials() {
		all = append(all, denial{
			Time: d.Time, Count: d.Count, Principal: d.Principal, Host: d.Client.Host(), ClientID: d.Client.ID,
			Request: d.RequestName(), Operation: api.OperationName(d.Operation),
			ResourceType: d.ResourceType.String(), ResourceName: d.ResourceName, Reason: d.Reason,
		})
	}
	return all
}
