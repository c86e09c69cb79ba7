package fetch

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
)

// authorize fails the partitions that the sender may not read, and detaches them from their logs. It runs before every
// read, so that a request that has waited gets no record that was written after its right was taken away.
func (f *fetch) authorize() {
	if f.req.Unrestricted() {
		return
	}
	follower := f.sender.replicaID >= 0
	if follower && f.req.Check(api.ClusterAction, api.Cluster()) == nil {
		return
	}
	denied := follower
	for i := range f.parts {
		p := f.parts[i]
		if !follower && (i == 0 || !p.sameTopic(f.parts[i-1])) {
			denied = f.deniesTopic(p)
		}
		if denied {
			f.unwatchPart(i)
			p.partition, p.limit, p.diverging, p.redirected = nil, f.limit, false, false
			p.withheld = nil
			p.fail(kerr.TopicAuthorizationFailed) // also for a follower, as in Kafka
		}
	}
}

// recallDenied recalls the idle partitions if the sender has lost the right to read any of them, so that authorize
// sees them. It reports whether it did.
func (f *fetch) recallDenied() bool {
	if f.req.Unrestricted() || f.session.Len() == f.session.Size() || f.mayReadIdle() {
		return false
	}
	f.session.RecallAll()
	return true
}

func (f *fetch) mayReadIdle() bool {
	if f.sender.replicaID >= 0 {
		return f.req.May(api.ClusterAction, api.Cluster())
	}
	for name := range f.idle.topics {
		if !f.req.May(api.Read, api.Topic(name)) {
			return false
		}
	}
	return true
}

// deniesTopic reports whether a consumer may not read the topic of p.
func (f *fetch) deniesTopic(p *partitionFetch) bool {
	name := p.Topic
	if f.client.Version >= topicIDVersion {
		if p.topic == nil {
			return false // an unknown id has no name that a rule could apply to
		}
		name = p.topic.Name
	}
	return f.req.Check(api.Read, api.Topic(name)) != nil
}
