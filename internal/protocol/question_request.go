package protocol

import (
	"math"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// QuestionKey is the API key of QuestionRequest, far above those that Apache Kafka assigns. A broker lists it in
// ApiVersions only for clients whose software name is SoftwareName.
const QuestionKey = 29000

// SoftwareName is what gregor's brokers and commands call themselves in ApiVersions.
const SoftwareName = "gregor"

// BrokerSoftwareVersion is the software version with which a broker connects to the others of its own cluster.
const BrokerSoftwareVersion = "broker"

// QuestionRequest asks a gregor for something that Kafka's protocol cannot express, such as why a group rebalanced.
// It is private to gregor's brokers and commands: the questions and their bodies may change between releases.
type QuestionRequest struct {
	Version int16
	Name    string
	Body    []byte // JSON
	// PrincipalType, PrincipalName and Address are set by a broker that asks on behalf of one of its users.
	PrincipalType, PrincipalName, Address string
	// ClientID is that user's client id.
	ClientID string
}

// Key implements kmsg.Request.
func (*QuestionRequest) Key() int16 { return QuestionKey }

// MaxVersion implements kmsg.Request.
func (*QuestionRequest) MaxVersion() int16 { return 0 }

// SetVersion implements kmsg.Request.
func (r *QuestionRequest) SetVersion(v int16) { r.Version = v }

// GetVersion implements kmsg.Request.
func (r *QuestionRequest) GetVersion() int16 { return r.Version }

// IsFlexible implements kmsg.Request.
func (*QuestionRequest) IsFlexible() bool { return false }

// ResponseKind implements kmsg.Request.
func (r *QuestionRequest) ResponseKind() kmsg.Response { return &QuestionResponse{Version: r.Version} }

// AppendTo implements kmsg.Request.
func (r *QuestionRequest) AppendTo(dst []byte) []byte {
	for _, s := range []string{r.Name, r.PrincipalType, r.PrincipalName, r.Address, r.ClientID} {
		if len(s) > math.MaxInt16 {
			return nil // kbin would omit it, and the next field would be read in its place
		}
		dst = kbin.AppendCompactString(dst, s)
	}
	return kbin.AppendBytes(dst, r.Body)
}

// ReadFrom implements kmsg.Request. It keeps no reference to src.
func (r *QuestionRequest) ReadFrom(src []byte) error {
	b := kbin.Reader{Src: src}
	for _, s := range []*string{&r.Name, &r.PrincipalType, &r.PrincipalName, &r.Address, &r.ClientID} {
		*s = b.CompactString()
	}
	r.Body = append([]byte(nil), b.Bytes()...)
	return b.Complete()
}

// QuestionResponse is the answer to a QuestionRequest.
type QuestionResponse struct {
	Version        int16
	ThrottleMillis int32
	ErrorCode      int16
	ErrorMessage   string
	Body           []byte // JSON; after an error, empty or the advice.Texts of its message
}

// Key implements kmsg.Response.
func (*QuestionResponse) Key() int16 { return QuestionKey }

// MaxVersion implements kmsg.Response.
func (*QuestionResponse) MaxVersion() int16 { return 0 }

// SetVersion implements kmsg.Response.
func (r *QuestionResponse) SetVersion(v int16) { r.Version = v }

// GetVersion implements kmsg.Response.
func (r *QuestionResponse) GetVersion() int16 { return r.Version }

// IsFlexible implements kmsg.Response.
func (*QuestionResponse) IsFlexible() bool { return false }

// Throttle implements kmsg.ThrottleResponse. The pause follows the response.
func (r *QuestionResponse) Throttle() (int32, bool) { return r.ThrottleMillis, true }

// RequestKind implements kmsg.Response.
func (r *QuestionResponse) RequestKind() kmsg.Request { return &QuestionRequest{Version: r.Version} }

// AppendTo implements kmsg.Response.
func (r *QuestionResponse) AppendTo(dst []byte) []byte {
	dst = kbin.AppendInt32(dst, r.ThrottleMillis)
	dst = kbin.AppendInt16(dst, r.ErrorCode)
	dst = kbin.AppendCompactString(dst, r.ErrorMessage)
	return kbin.AppendBytes(dst, r.Body)
}

// ReadFrom implements kmsg.Response. Body points into src.
func (r *QuestionResponse) ReadFrom(src []byte) error {
	b := kbin.Reader{Src: src}
	r.ThrottleMillis, r.ErrorCode = b.Int32(), b.Int16()
	r.ErrorMessage, r.Body = b.CompactString(), b.Bytes()
	return b.Complete()
}
