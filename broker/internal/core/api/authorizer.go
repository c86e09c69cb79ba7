package api

import (
	"encoding/base64"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Authorizer decides what the sender of a request may do. It must be safe for concurrent use, and must not allocate
// when it allows.
type Authorizer interface {
	// Authorize decides on an operation that the client has asked for. A denial belongs in the audit log.
	Authorize(req Request, op kmsg.ACLOperation, on Resource) bool
	// Permits gives the same answer, but a denial is no event: the handler only filters a list, fills a bit field or
	// tries the first of two rights.
	Permits(req Request, op kmsg.ACLOperation, on Resource) bool
	// PermitsSome reports whether op is allowed on at least one resource of a type (KIP-679). A denial is no event.
	PermitsSome(req Request, op kmsg.ACLOperation, t kmsg.ACLResourceType) bool
}

// Check returns nil if the sender may perform op on a resource, and otherwise a [*Denial]. Without an authorizer,
// everyone may do everything. Handlers check before they look whether the resource exists.
func (r Request) Check(op kmsg.ACLOperation, on Resource) error {
	if r.authorizer == nil {
		return nil
	}
	return r.check(op, on)
}

// check is separate from Check so that the case without an authorizer is inlined.
func (r Request) check(op kmsg.ACLOperation, on Resource) error {
	if r.authorizer.Authorize(r, op, on) {
		return nil
	}
	return &Denial{r.Principal, op, on}
}

// CheckTopicID is Check for a topic that the client has named by its id. The denial does not give the name away.
func (r Request) CheckTopicID(op kmsg.ACLOperation, name string, id [16]byte) error {
	if r.Check(op, Topic(name)) == nil {
		return nil
	}
	return &Denial{r.Principal, op, Topic("with id " + base64.RawURLEncoding.EncodeToString(id[:]))}
}

// CheckTopicOrCluster is Check for an operation on a topic that the same right on the cluster allows too.
func (r Request) CheckTopicOrCluster(op kmsg.ACLOperation, name string) error {
	if r.May(op, Cluster()) {
		return nil
	}
	return r.Check(op, Topic(name))
}

// Unrestricted reports whether there is no authorizer, so that a loop of checks can be skipped.
func (r Request) Unrestricted() bool { return r.authorizer == nil }

// May is like Check but leaves no trace in the audit log. It is for hiding entries from a list, and for a right that
// makes another one unnecessary.
func (r Request) May(op kmsg.ACLOperation, on Resource) bool {
	return r.authorizer == nil || r.authorizer.Permits(r, op, on)
}

// MayWriteSomeTopic reports whether the sender may write to at least one topic, whether or not that topic exists.
func (r Request) MayWriteSomeTopic() bool {
	return r.authorizer == nil || r.authorizer.PermitsSome(r, Write, kmsg.ACLResourceTypeTopic)
}

// OperationsNotRequested is the value of an authorized operations field that the client did not ask for.
const OperationsNotRequested = math.MinInt32

// AuthorizedOperations returns what the sender may do with a resource, as the bit field of KIP-430. As in Kafka,
// the rights on the cluster are told only to those who may describe it.
func (r Request) AuthorizedOperations(on Resource) int32 {
	if on == Cluster() && !r.May(Describe, on) {
		return 0
	}
	bits := operationsOn(on.Type)
	for op := kmsg.ACLOperation(0); bits>>op != 0; op++ {
		if bits&(1<<op) != 0 && !r.May(op, on) {
			bits &^= 1 << op
		}
	}
	return bits
}

// Denial is the error of a failed check. It wraps Kafka's error for the type of the resource, so package kafkaerr
// finds its code and message.
type Denial struct {
	Principal Principal
	Operation kmsg.ACLOperation
	Resource  Resource
}

// maxNameInDenial limits the message of a denial, which a response may repeat for each partition. Every valid topic
// name fits.
const maxNameInDenial = 255

// Error names the missing right. It tells neither which rules exist nor whether the resource does.
func (d *Denial) Error() string {
	on := d.Resource
	if len(on.Name) > maxNameInDenial {
		on.Name = strings.ToValidUTF8(on.Name[:maxNameInDenial], "") + "..."
	}
	text := d.Principal.String() + " needs " + OperationName(d.Operation) + " on " + on.String()
	if d.Principal == Anonymous() {
		text += "; this client has not authenticated"
	}
	return text
}

// Unwrap returns Kafka's error for the type of the resource.
func (d *Denial) Unwrap() error {
	switch d.Resource.Type {
	case kmsg.ACLResourceTypeTopic:
		return kerr.TopicAuthorizationFailed
	case kmsg.ACLResourceTypeGroup:
		return kerr.GroupAuthorizationFailed
	case kmsg.ACLResourceTypeTransactionalId:
		return kerr.TransactionalIDAuthorizationFailed
	case kmsg.ACLResourceTypeDelegationToken, kmsg.ACLResourceTypeUser:
		return kerr.DelegationTokenAuthorizationFailed
	}
	return kerr.ClusterAuthorizationFailed
}
