package peers

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// QuorumKey is the API key of QuorumRequest. Only the nodes of a cluster with the built-in quorum serve it.
const QuorumKey = 29001

// quorumVersions is what every node of a quorum serves, even before it answers ApiVersions.
func quorumVersions() map[int16]span {
	return map[int16]span{QuorumKey: {0, 0}, kmsg.SASLAuthenticate.Int16(): {0, 1}}
}

// requestName is kmsg.NameForKey, which does not know QuorumKey.
func requestName(key int16) string {
	if key == QuorumKey {
		return "Quorum"
	}
	return kmsg.NameForKey(key)
}

// NotSent reports whether an error of a Conn says that the connection had ended before the request was written. The
// request may then go on another connection.
func NotSent(err error) bool { return errors.Is(err, errNotSent) }

// QuorumRequest carries a message from one node of a quorum to another. It is private to gregor's brokers.
type QuorumRequest struct {
	Version int16
	Message []byte
}

// Key implements kmsg.Request.
func (*QuorumRequest) Key() int16 { return QuorumKey }

// MaxVersion implements kmsg.Request.
func (*QuorumRequest) MaxVersion() int16 { return 0 }

// SetVersion implements kmsg.Request.
func (r *QuorumRequest) SetVersion(v int16) { r.Version = v }

// GetVersion implements kmsg.Request.
func (r *QuorumRequest) GetVersion() int16 { return r.Version }

// IsFlexible implements kmsg.Request.
func (*QuorumRequest) IsFlexible() bool { return false }

// ResponseKind implements kmsg.Request.
func (r *QuorumRequest) ResponseKind() kmsg.Response { return &QuorumResponse{Version: r.Version} }

// AppendTo implements kmsg.Request.
func (r *QuorumRequest) AppendTo(dst []byte) []byte { return kbin.AppendBytes(dst, r.Message) }

// ReadFrom implements kmsg.Request. It keeps no reference to src.
func (r *QuorumRequest) ReadFrom(src []byte) error {
	b := kbin.Reader{Src: src}
	r.Message = append([]byte(nil), b.Bytes()...)
	return b.Complete()
}

// QuorumResponse is the response to a QuorumRequest.
type QuorumResponse struct {
	Version int16
	// Errors is zero after a success. It is a bit field of the quorum's own errors, not one of Kafka's codes.
	Errors       uint16
	ErrorMessage string
	Body         []byte
}

// Key implements kmsg.Response.
func (*QuorumResponse) Key() int16 { return QuorumKey }

// MaxVersion implements kmsg.Response.
func (*QuorumResponse) MaxVersion() int16 { return 0 }

// SetVersion implements kmsg.Response.
func (r *QuorumResponse) SetVersion(v int16) { r.Version = v }

// GetVersion implements kmsg.Response.
func (r *QuorumResponse) GetVersion() int16 { return r.Version }

// IsFlexible implements kmsg.Response.
func (*QuorumResponse) IsFlexible() bool { return false }

// RequestKind implements kmsg.Response.
func (r *QuorumResponse) RequestKind() kmsg.Request { return &QuorumRequest{Version: r.Version} }

// AppendTo implements kmsg.Response.
func (r *QuorumResponse) AppendTo(dst []byte) []byte {
	dst = kbin.AppendUint16(dst, r.Errors)
	dst = kbin.AppendCompactString(dst, r.ErrorMessage)
	return kbin.AppendBytes(dst, r.Body)
}

// ReadFrom implements kmsg.Response. Body points into src.
func (r *QuorumResponse) ReadFrom(src []byte) error {
	b := kbin.Reader{Src: src}
	r.Errors, r.ErrorMessage, r.Body = b.Uint16(), b.CompactString(), b.Bytes()
	return b.Complete()
}
