package peers

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPollReadsRecordsIntoTheBuffer(t *testing.T) {
	f := newFake(t)
	f.newest = map[int16]int16{keyAPIVersions: 4, 1: 17}
	f.answer = func(req kmsg.Request) (kmsg.Response, error) {
		fetch := req.(*kmsg.FetchRequest)
		p := kmsg.FetchResponseTopicPartition{RecordBatches: bytes.Repeat([]byte{'r'}, int(fetch.MaxBytes))}
		topic := kmsg.FetchResponseTopic{Partitions: []kmsg.FetchResponseTopicPartition{p}}
		return &kmsg.FetchResponse{Version: fetch.Version, Topics: []kmsg.FetchResponseTopic{topic}}, nil
	}
	conn := dial(t, Dialer{}, f.listen())
	var buf []byte
	var previous *byte
	for _, step := range []struct {
		size   int32
		reused bool
	}{{10, false}, {1 << 20, false}, {100, true}, {1<<20 + 1000, true}, {2 << 20, false}} {
		resp, err := conn.Poll(t.Context(), t.Context(), &kmsg.FetchRequest{Version: 17, MaxBytes: step.size}, &buf)
		if err != nil {
			t.Fatal(err)
		}
		if reused := &buf[0] == previous; reused != step.reused {
			t.Errorf("%d bytes: buffer reused %t, want %t", step.size, reused, step.reused)
		}
		previous = &buf[0]
		records := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
		if n := bytes.Count(records, []byte{'r'}); n != int(step.size) {
			t.Errorf("%d bytes of records, want %d", n, step.size)
		}
		if clear(buf); records[0] != 0 {
			t.Errorf("%d bytes: the records were copied", step.size)
		}
	}
}

func TestAbandonedPollEndsTheConnection(t *testing.T) {
	abandon, cancel := context.WithCancel(t.Context())
	defer cancel()
	f := newFake(t)
	f.newest = map[int16]int16{keyAPIVersions: 4, 1: 17}
	f.answer = func(req kmsg.Request) (kmsg.Response, error) {
		cancel()
		<-t.Context().Done()
		return req.ResponseKind(), nil
	}
	conn := dial(t, Dialer{}, f.listen())
	_, err := conn.Poll(t.Context(), abandon, &kmsg.FetchRequest{Version: 17}, new([]byte))
	if !errors.Is(err, context.Canceled) || !conn.Broken() {
		t.Errorf("error %v, broken %t; want a cancelled request and a broken connection", err, conn.Broken())
	}
}
