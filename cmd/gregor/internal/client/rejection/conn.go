package rejection

import (
	"encoding/binary"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstVersion is the first version of Produce whose response has messages.
const firstVersion = 8

// conn passes everything through, and gives the Produce responses to a Log before the client sees their last byte.
//
// It relies on kgo to write each request with one call, and to finish the handshake before the first Produce. kgo also
// limits the size of a response before it reads it.
type conn struct {
	net.Conn
	log *Log

	mu       sync.Mutex
	versions map[uint32]int16 // of the Produce requests in flight, by correlation ID; nil before the first

	unread []byte // the start of a response
}

func (c *conn) Write(p []byte) (int, error) {
	header := kbin.Reader{Src: p}
	size, key, version, id := header.Int32(), header.Int16(), header.Int16(), header.Uint32()
	if header.Ok() && int(size) == len(p)-4 && key == kmsg.Produce.Int16() &&
		version >= firstVersion && version <= new(kmsg.ProduceRequest).MaxVersion() {
		c.mu.Lock()
		if c.versions == nil {
			c.versions = map[uint32]int16{}
		}
		c.versions[id] = version
		c.mu.Unlock()
	}
	return c.Conn.Write(p)
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	producing := c.versions != nil
	c.mu.Unlock()
	if !producing {
		return n, err
	}
	for c.unread = append(c.unread, p[:n]...); len(c.unread) >= 4; {
		end := 4 + int64(binary.BigEndian.Uint32(c.unread))
		if int64(len(c.unread)) < end {
			break
		}
		c.decode(c.unread[4:end])
		c.unread = append(c.unread[:0], c.unread[end:]...)
	}
	return n, err
}

func (c *conn) decode(frame []byte) {
	body := kbin.Reader{Src: frame}
	id := body.Uint32()
	c.mu.Lock()
	version, isProduce := c.versions[id]
	delete(c.versions, id)
	c.mu.Unlock()
	if !isProduce {
		return
	}
	response := kmsg.ProduceResponse{Version: version}
	if response.IsFlexible() {
		kmsg.SkipTags(&body)
	}
	if response.ReadFrom(body.Src) == nil {
		c.log.add(&response)
	}
}
