package clientview

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/core/activity"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
)

// askTraffic ignores the search and the limit, which apply to the sums of all brokers.
const askTraffic = relay.Question[trafficScope, brokerTraffic]("clients.traffic.broker")

type trafficScope struct {
	protocol.TrafficQuery
	Throttled bool `json:",omitempty"` // selects only the applications that a quota has made wait
}

// brokerTraffic is what one broker has counted.
type brokerTraffic struct {
	Applications []*protocol.ApplicationTraffic
	Others       protocol.Traffic // of the applications that it has not kept apart
	// Hidden is the traffic with the query's topic of the applications that the user may not see.
	Hidden protocol.Traffic
	// TopicsCut reports that the sum for the query's topic may be too low, or without one that lists of topics are cut.
	TopicsCut     bool
	CoveredMillis int64
}

func (c Config) traffic(_ context.Context, req api.Request, scope trafficScope) (brokerTraffic, error) {
	v := newViewer(req)
	if scope.Topic != "" && !req.FromBroker {
		if err := req.Check(api.Describe, api.Topic(scope.Topic)); err != nil {
			return brokerTraffic{}, err
		}
	}
	var out brokerTraffic
	var sum activity.Table
	covered := c.Activity.Visit(time.Duration(scope.LastMillis)*time.Millisecond, func(step *activity.Table) {
		for _, stored := range step.Applications() {
			switch a := narrow(*stored, scope.Topic); {
			case scope.Topic != "" && len(a.Topics) == 0:
			case scope.Throttled && len(a.Throttles) == 0:
			case v.sees(a.Principal):
				sum.Add(&a)
			case scope.Topic != "":
				out.Hidden.Add(a.Traffic)
			}
		}
		if v.seesAll || scope.Topic != "" {
			sum.AddToOthers(new(narrow(step.Others, scope.Topic)))
		}
		if scope.Topic == "" {
			out.TopicsCut = out.TopicsCut || step.TopicsCut
		} else {
			out.TopicsCut = out.TopicsCut || step.TopicTotalsCut
		}
	})
	for _, a := range sum.Applications() {
		v.redact(a)
		out.Applications = append(out.Applications, a)
	}
	out.Others, out.TopicsCut = sum.Others.Traffic, out.TopicsCut || sum.TopicsCut
	out.CoveredMillis = covered.Milliseconds()
	return out, nil
}

// narrow returns an application with only its traffic with one topic, unless that is empty.
func narrow(a protocol.ApplicationTraffic, topic string) protocol.ApplicationTraffic {
	if topic == "" {
		return a
	}
	all := a.Topics
	a.Traffic, a.Topics = protocol.Traffic{}, nil
	if i := slices.IndexFunc(all, func(t protocol.TopicTraffic) bool { return t.Topic == topic }); i >= 0 {
		a.Traffic, a.Topics = all[i].Traffic, all[i:i+1]
	}
	return a
}

// viewer decides what the sender of a question may see.
type viewer struct {
	req                    api.Request
	seesAll, seesAllQuotas bool
}

func newViewer(req api.Request) viewer {
	return viewer{
		req:           req,
		seesAll:       req.FromBroker || req.May(api.Describe, api.Cluster()),
		seesAllQuotas: req.FromBroker || req.May(api.DescribeConfigs, api.Cluster()),
	}
}

func (v viewer) is(principal string) bool {
	return v.req.Authenticated && principal == v.req.Principal.String()
}

func (v viewer) sees(principal string) bool { return v.seesAll || v.is(principal) }

// redact removes the topics and the details of quotas that the user may not see.
func (v viewer) redact(a *protocol.ApplicationTraffic) {
	a.Topics = slices.DeleteFunc(a.Topics, func(t protocol.TopicTraffic) bool {
		return !v.req.FromBroker && !v.req.May(api.Describe, api.Topic(t.Topic))
	})
	for i := range a.Throttles {
		a.Throttles[i].Quota = v.quota(a.Principal, a.Throttles[i].Quota)
	}
}

// quota returns what the user may know of a quota that has throttled a principal.
func (v viewer) quota(principal string, q protocol.ClientQuota) protocol.ClientQuota {
	if v.is(principal) || (v.seesAll && v.seesAllQuotas) {
		return q
	}
	return protocol.ClientQuota{Key: q.Key}
}
