package find

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/recordio"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
)

func TestFind(t *testing.T) {
	t.Parallel()
	b := clitest.StartBroker(t)
	b.CreateTopic("t", 2)
	put := func(partition int32, hours time.Duration, key string, value []byte) {
		b.Produce(&kgo.Record{
			Topic: "t", Partition: partition, Key: []byte(key), Value: value, Timestamp: time.Now().Add(-hours * time.Hour),
			Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}},
		})
	}
	put(0, 4, "k", []byte("a"))
	put(1, 3, "k", []byte("b"))
	put(0, 2, "k", []byte("c"))
	put(0, 1, "\xff\x00", []byte("binary"))
	put(0, 1, "", []byte("empty"))
	put(0, 1, "gone", []byte("old"))
	put(0, 1, "gone", nil)
	c := b.Command(Command)
	for args, want := range map[string]string{
		"-k k": "c b a ", "-k k --latest": "c ", "-k k --since 210m": "c b ", "-k k -p1 -K:": "k:b ",
		"-k k -p0 -c1":   "c ",
		"--key-hex ff00": "binary ", "--key-base64 /wA=": "binary ", "--key=": "empty ", "-k gone": " old ",
	} {
		if got := strings.ReplaceAll(c.Output(strings.Fields("t "+args)...), "\n", " "); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
	if _, stderr, _ := c.Run("t", "-k", "gone"); !strings.Contains(stderr, "offset 5 of partition 0 is a tombstone") {
		t.Errorf("got %q", stderr)
	}
	got := c.Output("t", "-k", "gone", "--latest", "--format", "json")
	if !strings.HasSuffix(got, `"key":"gone","value":null,"headers":[{"key":"h","value":"v"}]}`+"\n") {
		t.Errorf("got %s", got)
	}
	for _, args := range []string{"-k x", "-k x --latest", "-k k --since 1m", "-k gone -p 1"} {
		if _, _, err := c.Run(strings.Fields("t " + args)...); !errors.Is(err, ErrNone) {
			t.Errorf("%s: got %v", args, err)
		}
	}
	c.Fails("one of --key", "t")
	c.Fails("one of --key", "t", "-k", "k", "--key-hex", "00")
	c.Fails("hexadecimal", "t", "--key-hex", "0")
	c.Fails("must be an age", "t", "-k", "k", "--since", "soon")
	c.Fails("no partition 2", "t", "-k", "k", "-p", "2")
	c.Fails("does not exist", "other", "-k", "k")

	_, err := b.Admin.AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "gregor.read.enabled", Value: new("0")}}, "t")
	clitest.Check(t, err)
	_, _, err = c.Run("t", "-k", "x", "--timeout", "1s")
	if errors.Is(err, ErrNone) || err == nil || strings.Contains(err.Error(), "not the leader") {
		t.Errorf("with a closed partition: %v", err)
	}
}

func TestConditions(t *testing.T) {
	t.Parallel()
	b := clitest.StartBroker(t)
	b.CreateTopic("t", 1)
	const first, second, third = `{"id":9007199254740992}`, `{"id":9007199254740993,"a":"x,y"}`, "Plain\xff"
	b.Produce(&kgo.Record{Topic: "t", Key: []byte("k"), Value: []byte(first)})
	headers := []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}
	b.Produce(&kgo.Record{Topic: "t", Value: []byte(second), Headers: headers})
	b.Produce(&kgo.Record{Topic: "t", Key: []byte{}, Value: []byte(third)})
	c := b.Command(Command)
	for args, want := range map[string]string{
		"--field id=9007199254740993": second, "--field a=x,y": second, "--field id -k k": first, "-H h=v": second,
		"--text id --latest": second, "--text n\xff": third, "--text PLAIN -i": third, "--text a --key=": third,
		"--text id --text 92} ": first, "--text id --after 1": first,
	} {
		if got, _, err := c.Run(strings.Fields("t " + args)...); got != want+"\n" || err != nil {
			t.Errorf("%s: got %q, %v, want %q", args, got, err, want)
		}
	}
	for args, want := range map[string]string{
		"--text PLAIN": "no record matches", "--field b": "no JSON value matches; some values are not JSON",
		"--text Plain --after 2": "no record matches in the rest of the search",
	} {
		_, _, err := c.Run(strings.Fields("t " + args)...)
		if !errors.Is(err, ErrNone) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	if _, stderr, _ := c.Run("t", "--field", "id"); !strings.Contains(stderr, notJSONWarning) {
		t.Errorf("got %q", stderr)
	}
	c.Fails("no other comparisons", "t", "--field", "id>1")
	c.Fails("is empty", "t", "--text", "")
	c.Fails("only to --text", "t", "-k", "k", "-i")
	c.Fails("leave out --after", "t", "-k", "k", "--latest", "--after", "1")
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	b := clitest.StartBroker(t)
	b.CreateTopic("t", 1)
	begin := func(key string) *kgo.Client {
		client := b.Client(kgo.TransactionalID(key))
		clitest.Check(t, client.BeginTransaction())
		record := &kgo.Record{Topic: "t", Key: []byte(key), Value: []byte(key)}
		clitest.Check(t, client.ProduceSync(t.Context(), record).FirstErr())
		return client
	}
	clitest.Check(t, begin("aborted").EndTransaction(t.Context(), kgo.TryAbort))
	waitFor(t, "the marker", func() bool {
		ends, err := b.Admin.ListCommittedOffsets(t.Context(), "t")
		return err == nil && ends["t"][0].Offset == 2
	})
	begin("open")
	c := b.Command(Command)
	c.Fails(ErrNone.Error(), "t", "-k", "aborted")
	c.Fails("held back by an open transaction", "t", "-k", "open")
	c.Fails("no record matches", "t", "--text", "aborted")
	c.Fails("held back by an open transaction", "t", "--text", "open")
}

func TestIndexFilesGoIfTheSettingWentWhileTheBrokerWasDown(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	index := filepath.Join(dir, "t-0", "00000000000000000000.keyindex")
	clitest.Check(t, os.Mkdir(filepath.Dir(index), 0o700))
	clitest.Check(t, os.WriteFile(index, []byte("stale"), 0o600))
	clitest.Check(t, os.WriteFile(filepath.Join(dir, "t-0", "00000000000000000000.log"), nil, 0o600))
	clitest.StartBroker(t, "log.dirs="+dir)
	waitFor(t, "the removal", func() bool {
		_, err := os.Stat(index)
		return errors.Is(err, os.ErrNotExist)
	})
}

func waitFor(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for deadline := time.After(5 * time.Minute); !ok(); {
		select {
		case <-deadline:
			t.Fatal("timed out waiting for " + what)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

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
