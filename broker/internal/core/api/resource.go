package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The operations that handlers ask for, under shorter names than kmsg has for them.
const (
	Read            = kmsg.ACLOperationRead
	Write           = kmsg.ACLOperationWrite
	Create          = kmsg.ACLOperationCreate
	Delete          = kmsg.ACLOperationDelete
	Alter           = kmsg.ACLOperationAlter
	Describe        = kmsg.ACLOperationDescribe
	ClusterAction   = kmsg.ACLOperationClusterAction
	DescribeConfigs = kmsg.ACLOperationDescribeConfigs
	AlterConfigs    = kmsg.ACLOperationAlterConfigs
	IdempotentWrite = kmsg.ACLOperationIdempotentWrite
	CreateTokens    = kmsg.ACLOperationCreateTokens
	DescribeTokens  = kmsg.ACLOperationDescribeTokens

	// TwoPhaseCommit (KIP-939) is the last operation. kmsg has no name for it.
	TwoPhaseCommit = kmsg.ACLOperation(15)
)

// OperationName returns the name of an operation as Kafka spells it, such as DESCRIBE_CONFIGS.
func OperationName(op kmsg.ACLOperation) string {
	if op == TwoPhaseCommit {
		return "TWO_PHASE_COMMIT"
	}
	return op.String()
}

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

// TransactionalID returns the resource of a transactional id.
func TransactionalID(id string) Resource { return Resource{kmsg.ACLResourceTypeTransactionalId, id} }

// DelegationToken returns the resource of a delegation token.
func DelegationToken(id string) Resource { return Resource{kmsg.ACLResourceTypeDelegationToken, id} }

// User returns the resource that stands for the tokens of a principal.
func User(p Principal) Resource { return Resource{kmsg.ACLResourceTypeUser, p.String()} }

// String returns the resource as messages name it, such as "topic orders".
func (r Resource) String() string {
	switch r.Type {
	case kmsg.ACLResourceTypeCluster:
		return "the cluster"
	case kmsg.ACLResourceTypeTopic:
		return "topic " + r.Name
	case kmsg.ACLResourceTypeGroup:
		return "group " + r.Name
	case kmsg.ACLResourceTypeTransactionalId:
		return "transactional id " + r.Name
	case kmsg.ACLResourceTypeDelegationToken:
		return "delegation token " + r.Name
	}
	return "user " + r.Name
}

// operationsOn returns the operations that apply to a type of resource, one bit for each.
func operationsOn(t kmsg.ACLResourceType) int32 {
	const (
		common         = 1<<Describe | 1<<DescribeConfigs | 1<<AlterConfigs
		createAndAlter = 1<<Create | 1<<Alter
		readAndDelete  = 1<<Read | 1<<Delete
	)
	switch t {
	case kmsg.ACLResourceTypeCluster:
		return common | createAndAlter | 1<<ClusterAction | 1<<IdempotentWrite
	case kmsg.ACLResourceTypeTopic:
		return common | createAndAlter | readAndDelete | 1<<Write
	case kmsg.ACLResourceTypeGroup:
		return common | readAndDelete
	}
	return 0
}
