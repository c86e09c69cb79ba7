package api

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Principal is the identity of a client, such as User:alice.
type Principal struct {
	Type, Name string
}

// Anonymous returns the principal of a client that has not authenticated.
func Anonymous() Principal { return Principal{Type: "User", Name: "ANONYMOUS"} }

// String returns the principal as Kafka's ACLs spell it.
func (p Principal) String() string { return p.Type + ":" + p.Name }

// Resource is what an operation acts on.
type Resource struct {
	Type kmsg.ACLResourceType
	Name string
}

// Cluster returns the resource that stands for the cluster as a whole.
func Cluster() Resource { return Resource{kmsg.ACLResourceTypeCluster, "kafka-cluster"} }

// Topic returns the resource of a topic.
func Topic(name string) Resource { return Resource{kmsg.ACLResourceTypeTopic, name} }

// Group returns the resource of a consumer group.
func Group(id string) Resource { return Resource{kmsg.ACLResourceTypeGroup, id} }

// Authorizer decides what the sender of a request may do. It must be safe for concurrent use.
type Authorizer interface {
	Authorize(req Request, op kmsg.ACLOperation, on Resource) bool
}

// OperationsNotRequested is the value of an authorized operations field that the client did not ask for.
const OperationsNotRequested = math.MinInt32

// operationsOn returns the operations that apply to a type of resource, one bit for each.
func operationsOn(t kmsg.ACLResourceType) int32 {
	const (
		common         = 1<<kmsg.ACLOperationDescribe | 1<<kmsg.ACLOperationDescribeConfigs | 1<<kmsg.ACLOperationAlterConfigs
		createAndAlter = 1<<kmsg.ACLOperationCreate | 1<<kmsg.ACLOperationAlter
		readAndDelete  = 1<<kmsg.ACLOperationRead | 1<<kmsg.ACLOperationDelete
	)
	switch t {
	case kmsg.ACLResourceTypeCluster:
		return common | createAndAlter | 1<<kmsg.ACLOperationClusterAction | 1<<kmsg.ACLOperationIdempotentWrite
	case kmsg.ACLResourceTypeTopic:
		return common | createAndAlter | readAndDelete | 1<<kmsg.ACLOperationWrite
	case kmsg.ACLResourceTypeGroup:
		return common | readAndDelete
	}
	return 0
}
