package rpc

import (
	"fmt"
	"strconv"
	"strings"
)

// Quorum identifies one raft group.
type Quorum struct {
	// Cluster is Kafka's cluster id.
	Cluster string
	// Generation grows when a cluster gets a new raft group, as it does in a recovery from a lost majority. The logs
	// of different generations have nothing in common.
	Generation int64
	// Founder is the directory id of the member that started this generation. It tells two recoveries apart.
	Founder string
}

// Member identifies a server of a quorum. A node that has lost its disk has forgotten its votes, so it returns as
// another member with the same node id.
type Member struct {
	Node      int32
	Directory string // a random UUID in Kafka's text form, created together with the raft log
}

// String returns the member's raft server id.
func (m Member) String() string { return fmt.Sprint(m.Node, "/", m.Directory) }

// ParseMember is the inverse of Member.String.
func ParseMember(id string) (Member, error) {
	node, directory, _ := strings.Cut(id, "/")
	n, err := strconv.ParseInt(node, 10, 32)
	if err != nil || n < 0 || directory == "" {
		return Member{}, fmt.Errorf("server id %q is not NODE/DIRECTORY", id)
	}
	return Member{Node: int32(n), Directory: directory}, nil
}

// Server is a member as the raft configuration has it.
type Server struct {
	Member
	Address string // host:port of its advertised inter-broker listener
	Voter   bool
}
