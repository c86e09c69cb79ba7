package roster

import (
	"context"
	"encoding/json"
	"fmt"

	"gregor/broker/internal/quorum/rpc"
)

// The bodies of Join, Remove and Describe are JSON. Their field names are sent between releases, so they never change.

// Application is a node's request to become a member.
type Application struct {
	Process   string // tells this run of the node from all others
	Address   string
	Listener  string // at Address
	Directory string // of the member that it will be
	Node      int32  // -1 if the leader is to choose
	// Position is the id that it prefers if the leader chooses, and Reserved are those that other nodes will ask for.
	Position int32
	Reserved []int32
	// Used says that its directories have been part of this cluster before.
	Used bool
}

// CheckIn is a node's question whether it still is the member that its directory says.
type CheckIn struct {
	Process  string
	Address  string
	Listener string // at Address
	Member   rpc.Member
	// LastIndex is the end of its log. It is compared only if Stopped says that the log cannot grow meanwhile.
	LastIndex uint64
	Stopped   bool
}

// Standing is the response to a CheckIn.
type Standing string

// A node that is not Current must apply as a new member.
const (
	Current  Standing = "current"
	Replaced Standing = "replaced" // it is no longer in the configuration, although nobody has removed it
	Behind   Standing = "behind"   // its log lacks entries that it has acknowledged, as after a restore from a backup
)

// joinRequest has one of its fields.
type joinRequest struct {
	Application *Application `json:",omitempty"`
	CheckIn     *CheckIn     `json:",omitempty"`
}

type joinResponse struct {
	Member   rpc.Member
	Standing Standing
}

type removeRequest struct{ Node int32 }

type removeResponse struct{ Unknown bool }

// Leader is where a node that is not running in the quorum sends its requests.
type Leader struct {
	Network rpc.Network
	Quorum  rpc.Quorum
	Server  rpc.Server
}

// Apply returns the member that the applicant has become. It may be repeated. An error that matches rpc.ErrRejected is
// final.
func (l Leader) Apply(ctx context.Context, a Application) (rpc.Member, error) {
	response, err := call[joinResponse](ctx, l.send, rpc.Join, joinRequest{Application: &a})
	return response.Member, err
}

// CheckIn also updates the member's address. An error that matches rpc.ErrRejected is final.
func (l Leader) CheckIn(ctx context.Context, c CheckIn) (Standing, error) {
	response, err := call[joinResponse](ctx, l.send, rpc.Join, joinRequest{CheckIn: &c})
	return response.Standing, err
}

func (l Leader) send(ctx context.Context, kind rpc.Kind, body []byte) ([]byte, error) {
	return l.Network.Call(ctx, l.Server.Address, rpc.Message{Kind: kind, Quorum: l.Quorum, To: l.Server.Member, Body: body})
}

type sender func(ctx context.Context, kind rpc.Kind, body []byte) ([]byte, error)

func call[Response any](ctx context.Context, send sender, kind rpc.Kind, request any) (response Response, err error) {
	body, err := json.Marshal(request)
	if err != nil {
		return response, err
	}
	if body, err = send(ctx, kind, body); err != nil {
		return response, err
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return response, fmt.Errorf("decoding the leader's response: %w", err)
	}
	return response, nil
}

func handler[Request, Response any](serve func(context.Context, Request) (Response, error)) rpc.Handler {
	return func(ctx context.Context, m rpc.Message) ([]byte, error) {
		var request Request
		if err := json.Unmarshal(m.Body, &request); err != nil {
			return nil, rejectf("the request is malformed: %v", err)
		}
		response, err := serve(ctx, request)
		if err != nil {
			return nil, err
		}
		return json.Marshal(response)
	}
}

// rejection matches rpc.ErrRejected without adding to the text, which is written for the operator.
type rejection string

func (r rejection) Error() string        { return string(r) }
func (r rejection) Is(target error) bool { return target == rpc.ErrRejected }

func rejectf(format string, args ...any) error { return rejection(fmt.Sprintf(format, args...)) }
