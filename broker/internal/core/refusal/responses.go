package refusal

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/internal/protocol/traits"
	"gregor/wire"
)

// The values of Refusal.Request for handlers, and those that are not named after an API.
const (
	// Join is one name for all protocols, so that a client that falls back to another ends its refusal.
	Join            = "join"
	AutoCreation    = "automatic creation"
	FindCoordinator = "FindCoordinator request"
)

const (
	// maxPerResponse bounds the work for a request that names thousands of topics.
	maxPerResponse = 10
	// maxAssignors is how many of a client's assignors are named.
	maxAssignors = 4
)

// watchList tells without a lock whether the success of a client may end a refusal. Clients can share a slot.
type watchList struct {
	seed  maphash.Seed
	until [1024]atomic.Int64 // in Unix seconds, or 0
}

func (w *watchList) slot(clientID string, p traits.Purpose) *atomic.Int64 {
	return &w.until[(maphash.String(w.seed, clientID)+uint64(p))%uint64(len(w.until))]
}

func (l *Log) watches(clientID string, p traits.Purpose) bool {
	slot := l.watched.slot(clientID, p)
	until := slot.Load()
	if until != 0 && l.now().Unix() > until {
		slot.CompareAndSwap(until, 0)
		return false
	}
	return until != 0
}

// Answered looks at the response to a request other than Produce. It records the errors that last, and ends the
// refusals of a client that has succeeded. For a success of any other client it takes no lock and does not allocate.
func (l *Log) Answered(router *api.Router, parsed *wire.Request, response any) {
	key := kmsg.Key(parsed.Key)
	p := traits.PurposeOf(key.Int16())
	if l == nil || p == traits.Undecided || p == traits.Negotiating || p == traits.OfBrokers {
		return
	}
	lasts := func(code int16) bool { return reasonFor(parsed, code) != passes }
	watched := l.watches(parsed.ClientID, p)
	if !watched && !slices.ContainsFunc(l.finder.Codes(response), lasts) {
		return
	}
	req := router.Identify(parsed)
	if req.FromBroker {
		return
	}
	asked, results := subjectOf(req), l.finder.Results(response)
	for refused := 0; len(results) > 0 && refused < maxPerResponse; {
		// The results of one subject stand together.
		r, n := asked.about(req, results[0]), 1
		for n < len(results) && asked.about(req, results[n]) == r {
			n++
		}
		own := results[:n]
		results = results[n:]
		if i := slices.IndexFunc(own, func(r kafkaerr.Result) bool { return lasts(r.Code) }); i >= 0 {
			refused++
			l.addResult(req, r, own[i])
		} else if watched && (p != traits.LoggingIn || req.Authenticated) { // the first step of SCRAM always succeeds
			l.succeed(keyOf(req, r), func(partition int32) bool { return hasWorked(own, partition) })
		}
	}
}

// hasWorked reports whether the results have a success for a partition, or are all successes if there is no partition.
func hasWorked(results []kafkaerr.Result, partition int32) bool {
	if partition == kafkaerr.NoPartition {
		return !slices.ContainsFunc(results, func(r kafkaerr.Result) bool { return r.Code != 0 })
	}
	return slices.ContainsFunc(results, func(r kafkaerr.Result) bool { return r.Partition == partition && r.Code == 0 })
}

// reasonFor is ReasonOf with what the request adds to the meaning of a code.
func reasonFor(req *wire.Request, code int16) Reason {
	if code == 0 {
		return passes
	}
	err := kerr.TypedErrorForCode(code)
	reason := ReasonOf(kmsg.Key(req.Key), err)
	commit, isCommit := req.Body.(*kmsg.OffsetCommitRequest)
	switch {
	case isCommit && err == kerr.UnknownMemberID && commit.MemberID == "": // it never joins
		return NotMember
	case reason == OtherGroupType && !isJoin(req.Body): // its group was deleted, and it joins a new one
		return passes
	case reason.OfTransaction(): // the coordinator adds these, with their marks
		return passes
	}
	return reason
}

func isJoin(body kmsg.Request) bool {
	switch r := body.(type) {
	case *kmsg.JoinGroupRequest:
		return true
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return r.MemberEpoch == 0
	case *kmsg.ShareGroupHeartbeatRequest:
		return r.MemberEpoch == 0
	case *kmsg.StreamsGroupHeartbeatRequest:
		return r.MemberEpoch == 0
	}
	return false
}

// subjectOf returns a Refusal with the kind of a request, and with the names that the request has at its top.
func subjectOf(req api.Request) Refusal {
	body := reflect.Indirect(reflect.ValueOf(req.Body))
	r := Refusal{
		Request:         kmsg.NameForKey(req.Key) + " request",
		Group:           kafkaerr.Text(body, "Group", "GroupID", "CoordinatorKey"),
		TransactionalID: kafkaerr.Text(body, "TransactionalID"),
		instance:        kafkaerr.Text(body, "InstanceID"),
	}
	if isJoin(req.Body) {
		r.Request = Join
	}
	return r
}

// about returns r with the subject of a result. It has only one, so that one right decides who may see it.
func (r Refusal) about(req api.Request, result kafkaerr.Result) Refusal {
	const groupCoordinator, transactionCoordinator = 0, 1
	r.Group = cmp.Or(r.Group, result.Group)
	if find, ok := req.Body.(*kmsg.FindCoordinatorRequest); ok && find.CoordinatorType != groupCoordinator {
		if find.CoordinatorType == transactionCoordinator {
			r.TransactionalID = r.Group
		}
		r.Group = ""
	}
	if r.Group != "" {
		r.TransactionalID = ""
	} else if r.TransactionalID == "" {
		r.Topic = result.Topic
	}
	return r
}

func (l *Log) addResult(req api.Request, r Refusal, result kafkaerr.Result) {
	r.Reason, r.Error = reasonFor(req.Request, result.Code), kerr.TypedErrorForCode(result.Code).Message
	if r.Reason.quotesBroker() && result.Message != "" {
		r.Error += ": " + result.Message
	}
	r.partition = kafkaerr.NoPartition
	if r.Topic != "" {
		r.partition = result.Partition
	}
	if r.Reason == InstanceFenced {
		if r.instance == "" { // LeaveGroup, from a member that is going anyway
			return
		}
		r.Request = "request" // a member can learn of it from any
	} else if r.Reason != InstanceInUse {
		r.instance = ""
	}
	r.Asked = askedFor(req.Body, r)
	l.Add(req, r)
}

// askedFor returns the part of a request that is refused, in words that continue "asked for", or "".
func askedFor(body kmsg.Request, r Refusal) string {
	if r.instance != "" {
		return "the instance id " + prose.Quote(r.instance)
	}
	switch body := body.(type) {
	case *kmsg.JoinGroupRequest:
		if r.Reason == SessionTimeout {
			return fmt.Sprintf("a session timeout of %d ms", body.SessionTimeoutMillis)
		}
		var names []string
		for _, p := range body.Protocols[:min(len(body.Protocols), maxAssignors)] {
			names = append(names, prose.Quote(p.Name))
		}
		if r.Reason == OtherProtocol {
			return fmt.Sprintf("the protocol %s with the assignor %s", prose.Quote(body.ProtocolType),
				cmp.Or(strings.Join(names, " or "), `""`))
		}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if r.Reason == NoAssignor && body.ServerAssignor != nil {
			return "the assignor " + prose.Quote(*body.ServerAssignor)
		}
		return "group.protocol=consumer"
	case *kmsg.ShareGroupHeartbeatRequest:
		return "a share group"
	case *kmsg.StreamsGroupHeartbeatRequest:
		return "group.protocol=streams"
	case *kmsg.SASLHandshakeRequest:
		return "the mechanism " + prose.Quote(body.Mechanism)
	}
	if r.partition != kafkaerr.NoPartition {
		return fmt.Sprint("partition ", r.partition)
	}
	return ""
}
