package rpc

import (
	"context"
	"errors"
)

// Kind says what a message asks for. The values are sent between releases, so they never change.
type Kind int8

// The kinds of messages. The package that handles a kind defines its body.
const (
	Hello           Kind = 0 // who are you? The only kind that is answered whatever the sender's quorum
	Join            Kind = 1
	Remove          Kind = 2
	Describe        Kind = 3
	Propose         Kind = 4
	Heartbeat       Kind = 6 // keeps a session alive
	AppendEntries   Kind = 7
	RequestVote     Kind = 8
	RequestPreVote  Kind = 9
	InstallSnapshot Kind = 10
	TimeoutNow      Kind = 11
	Ping            Kind = 12
	Contacts        Kind = 13 // with how many nodes do you have contact?
)

// MaxBody is the size of the largest body of a message or a response.
const MaxBody = 4 << 20

// Message is a request from one node to another.
type Message struct {
	Kind     Kind
	Quorum   Quorum
	From, To Member
	Body     []byte
}

// Network carries messages. Calls may be concurrent, and a slow one does not delay the others.
type Network interface {
	// Call returns the body of the response. It makes one attempt. An error of the remote handler keeps its text, and
	// still matches the errors of this package.
	Call(ctx context.Context, address string, m Message) ([]byte, error)
}

// Errors of a Network. After any other that is not the handler's, the message may or may not have been handled.
var (
	// ErrNotSent is a message that has certainly not reached the handler, because there was no connection.
	ErrNotSent = errors.New("no connection")
	// ErrRefused comes with ErrNotSent if the machine has answered that nothing listens at the address.
	ErrRefused = errors.New("connection refused")
	// ErrDenied is a failed TLS handshake or login, or a principal without CLUSTER_ACTION.
	ErrDenied = errors.New("access denied")
	// ErrUnsupported is a server that is no node of a quorum, such as a single broker or an Apache Kafka.
	ErrUnsupported = errors.New("not a node of a cluster")
)

// Errors of a Mux and its handlers.
var (
	ErrNotReady    = errors.New("node has not joined the quorum yet")
	ErrOtherQuorum = errors.New("node belongs to another quorum")
	ErrOtherMember = errors.New("another node has this address")
	ErrNotLeader   = errors.New("node is not the leader of the quorum")
	// ErrRejected is a request that will fail again until somebody does what its text says.
	ErrRejected = errors.New("rejected")
)
