package command_test

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/protocol"
)

// denial is how a hosted service keeps a request from its customers.
type denial string

const (
	lacks   denial = "lacks"   // ApiVersions does not list it
	refuses denial = "refuses" // the response has an error code
	hangs   denial = "hangs"   // the connection never responds again
	// loses is no denial: the broker carries the request out, and then the connection breaks. That happens once.
	loses denial = "loses"
)

// hostedProxy makes a broker look like a hosted service. As Event Hubs does, it ends at Fetch 6.
type hostedProxy struct {
	t        *testing.T
	listener net.Listener
	broker   string
	how      denial
	denied   []kmsg.Key
	hasLost  atomic.Bool
	// instead, if it is set, runs in place of the request whose response is lost.
	instead func()
}

// startHosted returns the address of a new proxy.
func startHosted(t *testing.T, broker string, how denial, denied ...kmsg.Key) string {
	return (&hostedProxy{t: t, broker: broker, how: how, denied: denied}).start()
}

func (p *hostedProxy) start() string {
	p.listener = clitest.Listen(p.t)
	var running sync.WaitGroup
	running.Go(func() {
		for conn, err := p.listener.Accept(); err == nil; conn, err = p.listener.Accept() {
			running.Go(func() { p.serve(conn) })
		}
	})
	p.t.Cleanup(func() {
		p.listener.Close()
		running.Wait()
	})
	return p.listener.Addr().String()
}

func (p *hostedProxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.broker)
	if err != nil {
		return
	}
	defer server.Close()
	defer context.AfterFunc(p.t.Context(), func() {
		client.Close()
		server.Close()
	})()
	for request := nextFrame(client); request != nil; request = nextFrame(client) {
		key, version := kmsg.Key(binary.BigEndian.Uint16(request)), int16(binary.BigEndian.Uint16(request[2:]))
		if (p.how == lacks || p.how == hangs) && slices.Contains(p.denied, key) {
			io.Copy(io.Discard, client)
			return
		}
		// In the requests that can be validated first, that switch comes last, before the empty tagged fields.
		validates := (key == kmsg.CreateTopics || key == kmsg.CreatePartitions) && request[len(request)-2] == 1
		isLost := p.how == loses && slices.Contains(p.denied, key) && !validates && !p.hasLost.Swap(true)
		if isLost && p.instead != nil {
			p.instead()
			return
		}
		sendFrame(server, request)
		frame := nextFrame(server)
		if frame == nil {
			return
		}
		if isLost {
			return
		}
		response, headerSize := key.Response(), 4
		response.SetVersion(version)
		if response.IsFlexible() && key != kmsg.ApiVersions {
			headerSize++
		}
		if response.ReadFrom(frame[headerSize:]) == nil {
			p.rewrite(response)
			frame = response.AppendTo(slices.Clone(frame[:headerSize]))
		}
		sendFrame(client, frame)
	}
}

func (p *hostedProxy) rewrite(response kmsg.Response) {
	if p.how == refuses && slices.Contains(p.denied, kmsg.Key(response.Key())) {
		refuseAll(reflect.ValueOf(response).Elem())
		return
	}
	port := int32(p.listener.Addr().(*net.TCPAddr).Port)
	switch r := response.(type) {
	case *kmsg.ApiVersionsResponse:
		r.UnknownTags = kmsg.Tags{}
		r.ApiKeys = slices.DeleteFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return k.ApiKey == protocol.QuestionKey || p.how == lacks && slices.Contains(p.denied, kmsg.Key(k.ApiKey))
		})
		for i, k := range r.ApiKeys {
			if k.ApiKey == kmsg.Fetch.Int16() {
				r.ApiKeys[i].MaxVersion = 6
			}
		}
	case *kmsg.MetadataResponse:
		for i := range r.Brokers {
			r.Brokers[i].Port = port
		}
	case *kmsg.FindCoordinatorResponse:
		r.Port = port
		for i := range r.Coordinators {
			r.Coordinators[i].Port = port
		}
	}
}

// refuseAll sets the outermost error codes of a response, and empties the lists beside them.
func refuseAll(v reflect.Value) {
	if v.Kind() != reflect.Struct {
		return
	}
	code := v.FieldByName("ErrorCode")
	if code.IsValid() {
		code.SetInt(int64(kerr.PolicyViolation.Code))
	}
	for i := range v.NumField() {
		switch field := v.Field(i); {
		case field.Kind() != reflect.Slice:
		case code.IsValid():
			field.SetZero()
		default:
			for n := range field.Len() {
				refuseAll(field.Index(n))
			}
		}
	}
}

// nextFrame returns nil once the connection has ended.
func nextFrame(conn net.Conn) []byte {
	var size uint32
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil
	}
	return frame
}

func sendFrame(conn net.Conn, frame []byte) {
	conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}
