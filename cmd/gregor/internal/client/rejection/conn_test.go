package rejection

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scripted is a connection whose responses are fixed.
type scripted struct {
	net.Conn
	responses io.Reader
}

func (s scripted) Read(p []byte) (int, error)  { return s.responses.Read(p) }
func (s scripted) Write(p []byte) (int, error) { return len(p), nil }

// exchange sends requests with the correlation IDs from 0 on, and returns what the client reads.
func exchange(t *testing.T, log *Log, responses io.Reader, requests ...kmsg.Request) []byte {
	c := &conn{Conn: scripted{responses: responses}, log: log}
	for id, request := range requests {
		if _, err := c.Write(new(kmsg.RequestFormatter).AppendRequest(nil, request, int32(id))); err != nil {
			t.Fatal(err)
		}
	}
	read, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	return read
}

func frame(id uint32, version int16, p kmsg.ProduceResponseTopicPartition) []byte {
	response := kmsg.ProduceResponse{
		Version: version, Topics: []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{p}}},
	}
	body := binary.BigEndian.AppendUint32(nil, id)
	if response.IsFlexible() {
		body = append(body, 0)
	}
	body = response.AppendTo(body)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

func TestReasons(t *testing.T) {
	type result = kmsg.ProduceResponseTopicPartition
	stream := bytes.Join([][]byte{
		frame(0, 8, result{ErrorCode: kerr.InvalidRecord.Code, ErrorMessage: new("some records are bad"),
			ErrorRecords: []kmsg.ProduceResponseTopicPartitionErrorRecord{{ErrorMessage: new("no key")}}}),
		frame(1, 13, result{ErrorCode: kerr.NotEnoughReplicas.Code, ErrorMessage: new("only one")}),
		frame(2, 13, result{ErrorCode: kerr.InvalidRecord.Code, ErrorMessage: new("not a Produce response")}),
	}, nil)
	for _, responses := range []io.Reader{bytes.NewReader(stream), iotest.OneByteReader(bytes.NewReader(stream))} {
		var log Log
		read := exchange(t, &log, responses,
			&kmsg.ProduceRequest{Version: 8}, &kmsg.ProduceRequest{Version: 13}, &kmsg.MetadataRequest{Version: 12})
		if !bytes.Equal(read, stream) {
			t.Error("the client has read other bytes")
		}
		if log.Reason(kerr.InvalidRecord) != "no key" || log.Latest() != "only one" || log.Reason(io.EOF) != "" {
			t.Errorf("got %v", log.reasons)
		}
	}
}

func FuzzResponsesPassThrough(f *testing.F) {
	f.Add(frame(0, 13, kmsg.ProduceResponseTopicPartition{ErrorCode: 1}))
	f.Add([]byte{0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, stream []byte) {
		if read := exchange(t, new(Log), bytes.NewReader(stream), &kmsg.ProduceRequest{Version: 13}); !bytes.Equal(read, stream) {
			t.Errorf("got %x", read)
		}
	})
}
