package wire

import "fmt"

// reason is why a connection ended. It is the key of Stats.Closed and of the log limiter.
type reason uint8

const (
	reasonPeerClosed reason = iota
	reasonConnError
	reasonIdle
	reasonStalled
	reasonSlowReader
	reasonBadFrame
	reasonTLS
	reasonHTTP
	reasonUnsupported
	reasonUnparsable
	reasonHandler
	reasonPanic
	reasonShortSection
	reasonTruncated
	reasonShutdown
	reasonPerIP
	reasonRate
	reasonPlaintext
	reasonHandshake
	reasonLoginFailed
	reasonLoginTimeout
	reasonNotAdmitted
	reasonRestricted
	reasonMaxConns
	reasonHandshakeLeft
	reasonGivenUp
	reasonCount
)

// String names the reason as it appears in Stats and in logs.
func (r reason) String() string {
	switch r {
	case reasonPeerClosed:
		return "peer closed"
	case reasonConnError:
		return "connection error"
	case reasonIdle:
		return "idle"
	case reasonStalled:
		return "stalled sender"
	case reasonSlowReader:
		return "slow reader"
	case reasonBadFrame:
		return "bad frame"
	case reasonTLS:
		return "TLS on a plaintext port"
	case reasonHTTP:
		return "HTTP on a Kafka port"
	case reasonUnsupported:
		return "unsupported request"
	case reasonUnparsable:
		return "unparsable request"
	case reasonHandler:
		return "ended by the handler"
	case reasonPanic:
		return "panic"
	case reasonShortSection:
		return "section shorter than promised"
	case reasonTruncated:
		return "log truncated during a response"
	case reasonShutdown:
		return "shutdown"
	case reasonPerIP:
		return "too many connections from one address"
	case reasonRate:
		return "too many new connections from one address"
	case reasonPlaintext:
		return "plaintext on a TLS port"
	case reasonHandshake:
		return "TLS handshake failed"
	case reasonLoginFailed:
		return "login failed"
	case reasonLoginTimeout:
		return "login took too long"
	case reasonNotAdmitted:
		return "not logged in"
	case reasonRestricted:
		return "starting or stopping"
	case reasonMaxConns:
		return "connection limit"
	case reasonHandshakeLeft:
		return "left during the TLS handshake"
	case reasonGivenUp:
		return "closed while requests hang"
	}
	return fmt.Sprintf("reason %d", uint8(r))
}

// quiet says that the end goes to the log at debug level only: it is part of normal life, or Protection reports it.
func (r reason) quiet() bool {
	switch r {
	case reasonPeerClosed, reasonConnError, reasonIdle, reasonShutdown, reasonHandshake, reasonLoginFailed,
		reasonRestricted, reasonTruncated:
		return true
	}
	return false
}

// ending is how a connection ends: the reason and a detail for the log.
type ending struct {
	reason reason
	detail string
	// key and version are those of the request that ended it, -1 when there is none.
	key, version int16
	// noMemory says that the request is well formed, but too large to convert.
	noMemory bool
}

// end makes an ending that no request is to blame for.
func end(r reason, detail string) *ending {
	return &ending{reason: r, detail: detail, key: -1, version: -1}
}

// endBy makes an ending that a request has caused.
func endBy(r reason, detail string, key, version int16) *ending {
	return &ending{reason: r, detail: detail, key: key, version: version}
}
