package find

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

func TestSteps(t *testing.T) {
	const (
		stuck = `{"next": "5", "unavailable_partitions": [{"partition": 1, "detail": "no leader"}],
			"silent_brokers": [{"broker": 7, "reason": "timeout"}]}`
		older   = `{"next": "5", "items": [{"value": {"data": "YQ==", "size": 1}}]}`
		newer   = `{"complete": true, "items": [{"value": {"data": "Yg==", "size": 1}}]}`
		halfway = `{"next": "5", "total_offsets": "10", "remaining_offsets": "5"}`
		cut     = `{"complete": true, "items": [{"value": {"data": "Yg==", "size": 2}}]}`
	)
	for _, test := range []struct {
		steps     []string // the last one repeats
		latest    bool
		timeout   time.Duration
		out, fail string
	}{
		{[]string{stuck}, false, 0, "", "incomplete: 1 partition could not be searched; partition 1: no leader"},
		{[]string{older, stuck}, false, 0, "a\n", "incomplete"},
		{[]string{older, stuck}, true, 0, "", "incomplete"},
		{[]string{older, stuck, newer}, false, time.Hour, "a\nb\n", ""},
		{[]string{older, newer}, true, 0, "b\n", ""},
		{[]string{older, `{"complete": true}`}, true, 0, "a\n", ""},
		{[]string{halfway, newer}, false, 0, "b\n", ""},
		{[]string{cut}, false, 0, "b\n", "could not be printed in full"},
	} {
		var out, errOut strings.Builder
		session := &admin.Session{Streams: terminal.Streams{Out: &out, Err: &errOut, ErrIsTerminal: true}}
		session.Connection.Timeout = test.timeout
		steps := test.steps
		s := search{session: session, out: &printer{session: session, writer: recordio.NewWriter(session.Streams, "", nil)}}
		s.ask = func(context.Context, protocol.SearchQuery) (f protocol.Found, err error) {
			err = json.Unmarshal([]byte(steps[0]), &f)
			steps = steps[min(1, len(steps)-1):]
			return f, err
		}
		err := s.run(t.Context(), protocol.SearchQuery{Latest: test.latest})
		if out.String() != test.out || (err == nil) != (test.fail == "") || errors.Is(err, ErrNone) ||
			err != nil && !strings.Contains(err.Error(), test.fail) {
			t.Errorf("%v: got %q, %v", test.steps, &out, err)
		}
		if offered := strings.Contains(errOut.String(), "add --after 5\n"); offered !=
			(!test.latest && test.steps[len(test.steps)-1] == stuck) {
			t.Errorf("%v: standard error is %q", test.steps, &errOut)
		}
		if test.steps[0] == halfway && !strings.Contains(errOut.String(), "searching  50%") {
			t.Errorf("the progress is %q", &errOut)
		}
	}
}

func TestACountLeavesAPositionBehindThePrintedRecords(t *testing.T) {
	var out, errOut strings.Builder
	session := &admin.Session{Streams: terminal.Streams{Out: &out, Err: &errOut, ErrIsTerminal: true}}
	s := search{session: session, count: 3}
	s.out = &printer{session: session, writer: recordio.NewWriter(session.Streams, "", nil)}
	position := 10
	s.ask = func(_ context.Context, q protocol.SearchQuery) (protocol.Found, error) {
		records := slices.Repeat([]protocol.Record{{Value: protocol.Field{Data: []byte("a"), Size: 1}}}, min(q.Limit, 2))
		position -= len(records)
		return protocol.Found{Records: records, Next: strconv.Itoa(position)}, nil
	}
	clitest.Check(t, s.run(t.Context(), protocol.SearchQuery{}))
	if out.String() != "a\na\na\n" || !strings.HasSuffix(errOut.String(), "add --after 7\n") {
		t.Errorf("got %q and %q", &out, &errOut)
	}
}

func TestACountThatIsReachedNamesWhatWasNotSearched(t *testing.T) {
	var out, errOut strings.Builder
	session := &admin.Session{Streams: terminal.Streams{Out: &out, Err: &errOut}}
	s := search{session: session, count: 2}
	s.out = &printer{session: session, writer: recordio.NewWriter(session.Streams, "", nil)}
	s.ask = func(_ context.Context, q protocol.SearchQuery) (protocol.Found, error) {
		found := protocol.Found{Records: []protocol.Record{{Value: protocol.Field{Data: []byte("a"), Size: 1}}}, Next: "5"}
		if q.After == "" { // the partition is back for the second step
			found.Unavailable = []protocol.Unavailable{{Partition: 1, Detail: "no leader"}}
		}
		return found, nil
	}
	clitest.Check(t, s.run(t.Context(), protocol.SearchQuery{}))
	if out.String() != "a\na\n" || !strings.Contains(errOut.String(), "could not be searched; partition 1: no leader") {
		t.Errorf("got %q and %q", &out, &errOut)
	}
}
