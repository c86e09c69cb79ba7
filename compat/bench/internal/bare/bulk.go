package bare

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

const (
	// pieceBytes of a large batch are read and sent to the disk at a time, while the client sends the rest.
	pieceBytes = 256 << 10
	// maxInFlight is more than a client sends without waiting for a response.
	maxInFlight = 64
)

// Bulk is a running server for large requests.
type Bulk struct {
	Addr string

	listener net.Listener
	tls      *tls.Config
	store    *store
	running  sync.WaitGroup

	mu  sync.Mutex
	err error // of the connections
}

// StartBulk listens on the loopback address, with TLS unless config is nil. It keeps a file in dir for each partition.
func StartBulk(dir string, partitions int, config *tls.Config, syncs bool) (*Bulk, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &Bulk{Addr: listener.Addr().String(), listener: listener, tls: config}
	if s.store, err = newStore(dir, partitions, syncs); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	s.running.Go(s.accept)
	return s, nil
}

// Close waits until the clients have closed their connections, and removes the files. It returns the errors that have
// ended connections.
func (s *Bulk) Close() error {
	err := s.listener.Close()
	s.running.Wait()
	return errors.Join(err, s.err, s.store.close())
}

func (s *Bulk) accept() {
	for {
		socket, err := s.listener.Accept()
		if err != nil {
			return
		}
		c := &bulkConn{store: s.store, socket: socket, out: socket, unanswered: make(chan []place, maxInFlight)}
		c.in = bufio.NewReader(socket)
		if s.tls != nil {
			// Without the buffer, each TLS record would take a system call.
			secure := tls.Server(bufferedConn{socket, bufio.NewReaderSize(socket, pieceBytes)}, s.tls)
			c.in, c.out = secure, secure
		}
		s.running.Go(func() { s.ended(socket, c.serve()) })
		s.running.Go(func() { s.ended(socket, c.acknowledge()) })
	}
}

func (s *Bulk) ended(socket net.Conn, err error) {
	_ = socket.Close() // the other goroutine of the connection may have been first
	for _, hangup := range []error{io.EOF, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE} {
		if errors.Is(err, hangup) {
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = errors.Join(s.err, err)
}

type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// bulkConn has two goroutines: one reads requests and writes their batches, and one acknowledges them.
type bulkConn struct {
	store      *store
	socket     net.Conn
	in         io.Reader
	out        io.Writer
	unanswered chan []place // the ends of the batches of each Produce request

	buf     []byte
	err     error // of the first read that has failed
	checker batch.Checker
}

// next reads n bytes, which are valid until the next call. After an error they are zeros.
func (c *bulkConn) next(n int) []byte {
	b := c.room(n)
	c.fill(b)
	return b
}

func (c *bulkConn) room(n int) []byte {
	if len(c.buf) < n {
		c.buf = make([]byte, n)
	}
	return c.buf[:n]
}

func (c *bulkConn) fill(b []byte) {
	if c.err == nil {
		_, c.err = io.ReadFull(c.in, b)
	}
	if c.err != nil {
		clear(b)
	}
}

func (c *bulkConn) int16() int { return int(int16(binary.BigEndian.Uint16(c.next(2)))) }
func (c *bulkConn) int32() int { return int(int32(binary.BigEndian.Uint32(c.next(4)))) }

func (c *bulkConn) serve() (err error) {
	defer close(c.unanswered)
	for err == nil {
		size := c.int32()
		key, version := kmsg.Key(c.int16()), c.int16()
		c.int32() // the correlation id
		clientID := c.next(c.int16())
		switch {
		case c.err != nil:
			err = c.err
		case key == kmsg.Produce && version == produceVersion:
			err = c.produce()
		case key == kmsg.Fetch && version == fetchVersion:
			const header = 10 // without the client id
			err = c.fetch(c.next(size - header - len(clientID)))
		default:
			err = fmt.Errorf("the bare server does not serve version %d of %s", version, key.Name())
		}
	}
	return err
}

// produce stores each batch of a request before it reads the next.
func (c *bulkConn) produce() error {
	c.next(2 + 2 + 4 + 4) // no transactional id, acks, timeout, one topic
	c.next(c.int16())     // its name
	ends := make([]place, c.int32())
	for i := range ends {
		file := c.store.files[c.int32()]
		end, err := c.append(file, c.room(c.int32()))
		if err != nil {
			return err
		}
		ends[i] = place{file, end}
	}
	c.unanswered <- ends
	return c.err
}

// append reads a batch into b, checks it and writes it. It returns the end of the file after that.
func (c *bulkConn) append(f *file, b []byte) (end int64, err error) {
	if len(b) > pieceBytes && c.store.syncs {
		return c.appendInPieces(f, b)
	}
	c.fill(b)
	header, err := c.check(b)
	if err != nil {
		return 0, err
	}
	f.writing.Lock()
	defer f.writing.Unlock()
	if err := f.write(b, 0); err != nil {
		return 0, err
	}
	return f.publish(len(b), header.Count), nil
}

// appendInPieces checks the batch last, while the disk is busy with it.
func (c *bulkConn) appendInPieces(f *file, b []byte) (end int64, err error) {
	f.writing.Lock()
	defer f.writing.Unlock()
	for at := 0; at < len(b); at += pieceBytes {
		part := b[at:min(at+pieceBytes, len(b))]
		c.fill(part)
		if c.err != nil {
			return 0, c.err
		}
		if err := f.write(part, at); err != nil {
			return 0, err
		}
		f.startWriteback()
	}
	batch.Stamp(b, 0, 0) // as the client has sent it
	header, err := c.check(b)
	if err != nil {
		return 0, err
	}
	return f.publish(len(b), header.Count), nil
}

func (c *bulkConn) check(b []byte) (batch.Header, error) {
	if c.err != nil {
		return batch.Header{}, c.err
	}
	const anyTime = 1<<63 - 1
	return c.checker.Check(b, batch.Rules{BeforeMax: anyTime, AfterMax: anyTime})
}

func (c *bulkConn) acknowledge() (err error) {
	var frame []byte
	for ends := range c.unanswered {
		if err != nil {
			continue // serve must not block
		}
		results := make([]kmsg.ProduceResponseTopicPartition, len(ends))
		for i, end := range ends {
			results[i].Partition = end.file.partition
		}
		if err = c.store.awaitDurable(ends); err == nil {
			topics := []kmsg.ProduceResponseTopic{{Partitions: results}}
			frame = encode(frame, &kmsg.ProduceResponse{Version: produceVersion, Topics: topics})
			_, err = c.out.Write(frame)
		}
		if err != nil {
			_ = c.socket.Close() // which ends serve
		}
	}
	return err
}

// fetch sends the durable batches of the partition that has the most, by sendfile. It does not use TLS.
func (c *bulkConn) fetch(body []byte) error {
	header := kbin.Reader{Src: body}
	kmsg.SkipTags(&header)
	req := kmsg.FetchRequest{Version: fetchVersion}
	if err := req.UnsafeReadFrom(header.Src); err != nil {
		return errors.Join(c.err, err)
	}
	from, size := c.store.awaitRecords(req.Topics[0].Partitions)

	// The encoder is given no records. Their length and the three empty lists of tags are the last four bytes.
	result := kmsg.NewFetchResponseTopicPartition()
	result.Partition = from.file.partition
	topics := []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{result}}}
	head := encode(nil, &kmsg.FetchResponse{Version: fetchVersion, Topics: topics})
	head = binary.AppendUvarint(head[:len(head)-4], uint64(size+1))
	tags := []byte{0, 0, 0}
	binary.BigEndian.PutUint32(head, uint32(len(head)-4+int(size)+len(tags)))

	if _, err := c.socket.Write(head); err != nil {
		return err
	}
	if err := from.send(c.socket, size); err != nil {
		return err
	}
	_, err := c.socket.Write(tags)
	return err
}
