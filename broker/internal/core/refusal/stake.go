package refusal

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/internal/protocol/traits"
)

// Stake is what a refusal is known to stop. It follows from the request alone, because the broker cannot know what the
// client would have sent next.
type Stake int8

// The stakes.
const (
	// Probe is a refusal that may be meant, or that keeps out a stranger. It must raise no alert.
	Probe Stake = iota + 1
	// Change is a refused change from outside, such as that of an admin tool. Applications go on working.
	Change
	// Work is a refusal that stops a producer, a consumer or a member of a group.
	Work
)

func stakeOf(req api.Request, r Refusal) Stake {
	p := r.purpose(req)
	switch {
	case p == traits.LoggingIn, p == traits.Inquiring, r.Reason == NoTopic, isStranger(req, r):
		return Probe
	case r.Reason == NotAuthorized && onlyLooksUp(req):
		return Probe
	case p == traits.Changing, r.Reason == NotMember:
		return Change
	}
	return Work
}

// onlyLooksUp reports whether a request needs no right but DESCRIBE. Applications send these too, but nothing
// tells them from a monitor that asks for the groups, transactions and topics of others.
func onlyLooksUp(req api.Request) bool {
	switch body := req.Body.(type) {
	case *kmsg.MetadataRequest:
		// A request that would create its topic is a producer's or a consumer's. Admin clients never ask for that.
		const firstVersionWithChoice = 4
		return req.Version >= firstVersionWithChoice && !body.AllowAutoTopicCreation
	case *kmsg.FindCoordinatorRequest, *kmsg.OffsetFetchRequest, *kmsg.ListOffsetsRequest:
		return true
	}
	return false
}

// isStranger reports whether a client has neither a login nor a right to the subject of its request. The reason does
// not tell, because some errors come before the check of the rights.
func isStranger(req api.Request, r Refusal) bool {
	if req.Authenticated {
		return false
	}
	subject := api.Cluster()
	switch {
	case r.Group != "":
		subject = api.Group(r.Group)
	case r.TransactionalID != "":
		subject = api.TransactionalID(r.TransactionalID)
	case r.Topic != "":
		subject = api.Topic(r.Topic)
	}
	return r.Reason == NotAuthorized || !req.May(api.Describe, subject)
}
