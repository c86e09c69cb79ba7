package wire

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/spill"
)

// Handler answers requests.
type Handler interface {
	// Handle answers one request. It is called on the connection's goroutine, for one request at a time and in order. The
	// context ends when the connection or the server does, and when the peer has closed while a Pending without Pipeline waits. Handle
	// must not block on a sync or on data to come: it returns a Reply with Pending instead. A panic ends the connection.
	//
	// The Request and its Body are valid until Handle returned and, with a Reply of Pending, until that is done; they are used
	// again afterwards. The byte slices in the Body are valid until Handle returned in any case. Strings are ordinary strings.
	Handle(ctx context.Context, req *Request) Reply
}

// Request is one parsed request.
type Request struct {
	Key      int16
	Version  int16
	ClientID string // "" for null
	// Body is decoded; byte slices in it alias the frame and must not be kept after Handle returned.
	Body kmsg.Request
	// Spilled is nil unless Body is a Produce request whose records are cut to SpilledPrefix bytes.
	Spilled *Spilled
	// Size is the frame's size in bytes.
	Size int
	Conn *ConnInfo
	// Wake makes the connection ask its pending answers again. It may be called from any goroutine, any number of times, also
	// after the connection ended, and never blocks.
	Wake func()
	// Prechecked is the result of Config.Precheck if that has run to its end, and otherwise nil.
	Prechecked Precheck
	// Deferred takes the logs whose sync the handler leaves to the connection. It may be used until Handle returns, on
	// the goroutine that has called it. It is nil unless a Server has made the request.
	Deferred *Deferred
}

// ConnInfo is what a handler may know of a connection.
type ConnInfo struct {
	ID       uint64
	Listener string   // name of the listener, PLAINTEXT unless configured otherwise
	Local    net.Addr // the address that the client came in on
	Remote   net.Addr
	// Software is what the client said of itself in ApiVersions v3+, "" before.
	SoftwareName    string
	SoftwareVersion string
	// ServerName is the host name that a TLS client has asked for, if any.
	ServerName string
	// Session is the state of the connection's login. It is nil on a listener without Protection.
	Session Session
	// HandlerState is what the Handler keeps between requests. Only the connection's goroutine may use it.
	HandlerState any
	// Meter is where the Handler counts what the client writes and reads. Any goroutine may use it.
	Meter atomic.Value

	usage *usage // nil unless a Server has made it
	conn  *conn  // likewise
}

// Reply is what became of a request. The zero Reply is an error of the handler and closes the connection.
type Reply struct {
	// Body is a whole answer. It is encoded at the request's version when it is written.
	Body Body
	// Pending is an answer that is not ready. Exactly one of Body, Pending, Silent, Close is set.
	Pending Pending
	// Silent says that no answer is sent (produce with acks 0).
	Silent bool
	// Close ends the connection without an answer, after the earlier answers went out; the text goes to the log.
	Close string
	// Mute is how long nothing more is taken from the connection after the answer, for a client that is over its quota. An answer that has a
	// throttle time says so. Requests that were handled before are answered meanwhile, and a large frame that has begun is finished and handled.
	Mute time.Duration
	// Pipeline allows the next request to be handled while this one is pending, if that one is of the same key.
	Pipeline bool
	// Exempt, in the Reply that Handle returns, says that the connection is from another broker. From then on it has
	// request memory apart from Config.QueuedBytes, and is free of MaxFrame, IdleTimeout and Limits.
	Exempt bool
	// Prioritize is like Exempt, but the connection also outlives Restrict, and shares its request memory only with
	// others that have priority. It is served only the keys of ServeOnly, without which this has no effect. The
	// contexts of its earlier requests end.
	Prioritize bool
}

// Pending is an answer to come. Its methods are called on the connection's goroutine only.
type Pending interface {
	// Poll returns the answer when it is ready; the answer may not be Pending again. Only the oldest of a connection is asked: after
	// Request.Wake, at the Deadline, and when it has become the oldest. After it returned true it is not called again. It must return
	// true once now is not before the Deadline.
	//
	// When the context of its Handle has ended nobody waits for it any more, because the peer closed or the server stops: it is asked once
	// again and should then return true with what there is. If it returns false it is cancelled and the connection writes nothing more;
	// what the peer sent before it closed is still handled. Answers whose Reply said Pipeline are short by nature and are waited for.
	Poll(now time.Time) (Reply, bool)
	// Deadline is when Poll must be called at the latest; the zero time is never.
	Deadline() time.Time
	// Cancel is called instead of a Poll that returns true when the connection ends first.
	Cancel()
}

// Body is an encodable answer without header. kmsg responses are made into one by Message.
type Body interface {
	// Key and Version choose the response header.
	Key() int16
	// Encode adds the body at the given version to p. It is called once, also when the connection ended before, since the
	// sections that it adds are released by that.
	Encode(p *Payload, version int16)
}

// Source is where the bytes of a section are. A Source that also has SyscallConn (as *os.File) is sent by sendfile.
type Source interface {
	io.ReaderAt
}

// Stream makes the bytes of a section while they are sent.
type Stream interface {
	// Next returns the next bytes of the section, at least one, valid until the next call. It is called on the connection's goroutine, until
	// all Len bytes are there; what is over is not sent. An error ends the connection, as the length is out already.
	Next() ([]byte, error)
}

// Section is a range of a file that is part of an answer, or bytes that are made on the way.
type Section struct {
	Source Source
	Off    int64
	Len    int
	// Stream, unless it is nil, supplies the bytes. Source is then only the file that it holds open, or nil.
	Stream Stream
	// Release is called exactly once, when the bytes were sent or will never be.
	Release func()
	// Owner, unless it is nil, is asked before Release why the section has ended early.
	Owner Owner
}

// Owner knows what has happened to the file of a section.
type Owner interface {
	// Truncated reports whether the owner has shortened the file on purpose. That is no fault to warn of.
	Truncated() bool
}

// Config configures a Server. Zero values mean the defaults given.
type Config struct {
	Handler Handler
	Logger  *slog.Logger // nil discards
	// Supports reports the version range that is handled for a key; ok false closes the connection. It is called for every request. Needed.
	// ApiVersions (18) at a version outside is answered here: body of version 0, UNSUPPORTED_VERSION, its own range (KIP-511).
	Supports func(key int16) (min, max int16, ok bool)
	// NewBody makes the empty body of a request at a version that kmsg does not have; nil leaves it to kmsg. SetVersion is called on what it
	// returns, then ReadFrom with bytes that alias the frame: it must check every length against them, and keep only copies. Nil asks nobody.
	NewBody func(key, version int16) kmsg.Request
	// MaxFrame is the largest request in bytes (socket.request.max.bytes), 104857600.
	MaxFrame int32
	// QueuedBytes bounds the bytes of request buffers over all connections (queued.max.request.bytes), 256 MiB. What counts is the memory that
	// a frame holds, which is at most five times what arrived of it, or the size of the largest frame (up to 32 MiB) that its connection
	// has sent before, or all of it for the one frame that may exceed the bound; while it is handled, 32 times its size
	// for one above 64 KiB that carries no records. Requests up to 16 KiB do not count. When the bytes are used up
	// larger frames wait, first come, first served, but for one at a time that may exceed the bound until it was
	// handled. So memory is bounded by QueuedBytes and one frame, and a frame larger than QueuedBytes passes. While
	// others wait, a sender that stalls in the middle of a frame is closed.
	QueuedBytes int64
	// MaxDecodedBytes is the most that the decoded or converted form of one request may count for QueuedBytes. A larger
	// request ends its connection before its body is read. 0 is no limit.
	MaxDecodedBytes int64
	// IdleTimeout ends a connection without traffic (connections.max.idle.ms), 10 minutes. A pending answer is not idle.
	IdleTimeout time.Duration
	// SendBuffer and ReceiveBuffer are the sizes of the sockets' buffers in bytes (socket.send.buffer.bytes, socket.receive.buffer.bytes); 0
	// leaves them to the operating system.
	SendBuffer    int
	ReceiveBuffer int
	// Limits bound open connections at first; see SetLimits.
	Limits Limits
	// Listen opens a listener at a TCP address, which the server then owns. nil: as net.Listen does.
	Listen func(addr string) (net.Listener, error)
	// Pace is asked after each accepted connection how long the next of the listener is to wait. nil: not at all.
	Pace func(listener string) time.Duration
	// Delay is asked for each accepted connection; one that it gives a time for is closed after that and not served. nil: all are served.
	Delay func(peer netip.Addr) time.Duration
	// Observe is called on the connection's goroutine when a response is next in line to be written. took is the time
	// since the request was passed to the Handler, including any time as a Pending. response is the kmsg.Response of a
	// Message, any other Body as it is, or nil for a Silent reply; it must not be kept. Nil measures nothing.
	Observe func(key int16, response any, took time.Duration)
	// Answered, which may be nil, is called like Observe for the responses to clients, except those to Produce. The
	// byte slices in the request are no longer valid. It must not block.
	Answered func(req *Request, response any)
	// ProduceRefused, which may be nil, is called when a Produce request ends its connection without reaching the
	// Handler. The request has no Body. It must not block.
	ProduceRefused func(req *Request, tooLarge bool, detail string)
	// Brokers is nil if the server has no other brokers to tell from its clients.
	Brokers BrokerRecognizer
	// MayBeFromAdmin tells operators from applications, and must not block. If it is set, a connection above MaxConns,
	// or above the limit of its listener, is put on trial. It is served as long as its requests are a broker's or an
	// operator's, and becomes an ordinary one when a place is free.
	MayBeFromAdmin func(*Request) bool
	// Spill is nil without a memory limit. Clients fill a Produce request up to Kafka's 100 MiB and cannot be told of a
	// lower limit, so a frame that is too large for the heap is received into a spilled buffer.
	Spill *spill.Area
	// Precheck, which may be nil, is called on the connection's goroutine for a large Produce request that comes right
	// before or after another. It returns nil if there is nothing to precheck. Otherwise the Handler's reply must
	// be a Body, or a Pending with Pipeline.
	Precheck func(*Request) Precheck
	// MaxPipeline is how many answers may be pending on one connection, 128.
	MaxPipeline int
}
