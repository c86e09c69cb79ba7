package link

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
)

const (
	// maxErrorText bounds the text of an error in a response.
	maxErrorText = 8 << 10
	// maxID bounds a cluster or directory id, which errors repeat. Kafka's have 22 characters.
	maxID = 255
)

func encodeMessage(m rpc.Message) []byte {
	b := make([]byte, 0, 128+len(m.Body))
	b = kbin.AppendInt8(b, int8(m.Kind))
	b = kbin.AppendInt64(b, m.Quorum.Generation)
	b = kbin.AppendInt32(b, m.From.Node)
	b = kbin.AppendInt32(b, m.To.Node)
	for _, id := range []string{m.Quorum.Cluster, m.Quorum.Founder, m.From.Directory, m.To.Directory} {
		b = kbin.AppendCompactString(b, id)
	}
	return append(b, m.Body...)
}

// decodeMessage returns a message whose body points into src.
func decodeMessage(src []byte) (m rpc.Message, err error) {
	b := kbin.Reader{Src: src}
	m.Kind, m.Quorum.Generation, m.From.Node, m.To.Node = rpc.Kind(b.Int8()), b.Int64(), b.Int32(), b.Int32()
	for _, id := range []*string{&m.Quorum.Cluster, &m.Quorum.Founder, &m.From.Directory, &m.To.Directory} {
		if *id = b.CompactString(); len(*id) > maxID {
			return m, fmt.Errorf("%w: the message has an id of %d bytes, more than %d", rpc.ErrRejected, len(*id), maxID)
		}
	}
	if !b.Ok() {
		return m, fmt.Errorf("%w: the message ends within its header", rpc.ErrRejected)
	}
	m.Body = b.Src
	return m, checkSize(m.Body)
}

func checkSize(body []byte) error {
	if len(body) > rpc.MaxBody {
		return fmt.Errorf("%w: the body has %d bytes, more than %d", rpc.ErrRejected, len(body), rpc.MaxBody)
	}
	return nil
}

// errHandler is what every error of a remote handler matches, so that its bit field is never zero.
var errHandler = errors.New("the handler has failed")

// carriedErrors returns the errors that a response can stand for, by their bits in QuorumResponse.Errors. The positions
// are sent between releases, so they never change. ErrNotSent and ErrRefused are left out: from a handler they would
// be about another message, since this one has arrived.
func carriedErrors() []error {
	return []error{
		errHandler, rpc.ErrDenied, rpc.ErrUnsupported, rpc.ErrNotReady, rpc.ErrOtherQuorum, rpc.ErrOtherMember,
		rpc.ErrNotLeader, rpc.ErrRejected,
	}
}

func encodeResult(body []byte, err error) *peers.QuorumResponse {
	if err == nil {
		err = checkSize(body)
	}
	if err == nil {
		return &peers.QuorumResponse{Body: body}
	}
	resp := &peers.QuorumResponse{ErrorMessage: err.Error()}
	if len(resp.ErrorMessage) > maxErrorText {
		resp.ErrorMessage = strings.ToValidUTF8(resp.ErrorMessage[:maxErrorText], "") + "..."
	}
	for bit, carried := range carriedErrors() {
		if carried == errHandler || errors.Is(err, carried) {
			resp.Errors |= 1 << bit
		}
	}
	return resp
}

func decodeResult(resp *peers.QuorumResponse) ([]byte, error) {
	if resp.Errors == 0 {
		return resp.Body, nil
	}
	err := &remoteError{text: resp.ErrorMessage}
	for bit, carried := range carriedErrors() {
		if resp.Errors&(1<<bit) != 0 {
			err.matches = append(err.matches, carried)
		}
	}
	return nil, err
}

// remoteError is an error that another node has responded with.
type remoteError struct {
	text    string
	matches []error
}

func (e *remoteError) Error() string   { return e.text }
func (e *remoteError) Unwrap() []error { return e.matches }
