package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Roster is a generation of consumers. It carries a live group from the classic protocol to the consumer protocol
// (KIP-848), and back.
type Roster struct {
	Generation int32
	Protocol   string // the assignor that the members agreed on; empty before their first generation
	Members    []Member
}

// Member is a member of a Roster. Its slices must not be changed.
type Member struct {
	ID         string
	InstanceID string // empty for a dynamic member
	ClientID   string
	Host       string

	SessionTimeout   time.Duration
	RebalanceTimeout time.Duration
	Protocols        []kmsg.JoinGroupRequestProtocol
	Assignment       []byte // empty if the member has none
}
