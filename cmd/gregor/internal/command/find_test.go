package command_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/internal/testkit/waittest"
)

func TestFind(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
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
	c := b.Command(find.Command)
	for args, want := range map[string]string{
		"-k k": "c b a ", "-k k --latest": "c ", "-k k --since 210m": "c b ", "-k k -p1 -K:": "k:b ",
		"-k k -p0 -c1": "c ", "-k k -c2": "c b ", "-k k --until 150m": "b a ", "--since 210m --to 90m": "c b ",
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
		if _, _, err := c.Run(strings.Fields("t " + args)...); !errors.Is(err, find.ErrNone) {
			t.Errorf("%s: got %v", args, err)
		}
	}
	c.Fails("one of --key", "t")
	c.Fails("ends with a space", "t", "-k", "k ")
	c.Fails("no record matches before", "t", "--until", "5h")
	c.Fails("one of --key", "t", "-k", "k", "--key-hex", "00")
	c.Fails("hexadecimal", "t", "--key-hex", "0")
	c.Fails("must be an age", "t", "-k", "k", "--since", "soon")
	c.Fails("no partition 2", "t", "-k", "k", "-p", "2")
	c.Fails("does not exist", "other", "-k", "k")

	_, err := b.Admin.AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Name: "gregor.read.enabled", Value: new("0")}}, "t")
	clitest.Check(t, err)
	_, _, err = c.Run("t", "-k", "x", "--timeout", "1s")
	if errors.Is(err, find.ErrNone) || err == nil || strings.Contains(err.Error(), "not the leader") {
		t.Errorf("with a closed partition: %v", err)
	}
}

func TestFindConditions(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 1)
	const first, second, third = `{"id":9007199254740992}`, `{"id":9007199254740993,"a":"x,y"}`, "Plain\xff"
	b.Produce(&kgo.Record{Topic: "t", Key: []byte("k"), Value: []byte(first)})
	headers := []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}
	b.Produce(&kgo.Record{Topic: "t", Value: []byte(second), Headers: headers})
	b.Produce(&kgo.Record{Topic: "t", Key: []byte{}, Value: []byte(third)})
	c := b.Command(find.Command)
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
		if !errors.Is(err, find.ErrNone) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	if _, stderr, _ := c.Run("t", "--field", "id"); !strings.Contains(stderr, "some values are not JSON") {
		t.Errorf("got %q", stderr)
	}
	c.Fails("no other comparisons", "t", "--field", "id>1")
	c.Fails("is empty", "t", "--text", "")
	c.Fails("only to --text", "t", "-k", "k", "-i")
	c.Fails("leave out --after", "t", "-k", "k", "--latest", "--after", "1")
}

func TestFindTransactions(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 1)
	begin := func(key string) *kgo.Client {
		client := b.Client(kgo.TransactionalID(key))
		clitest.Check(t, client.BeginTransaction())
		record := &kgo.Record{Topic: "t", Key: []byte(key), Value: []byte(key)}
		clitest.Check(t, client.ProduceSync(t.Context(), record).FirstErr())
		return client
	}
	clitest.Check(t, begin("aborted").EndTransaction(t.Context(), kgo.TryAbort))
	waittest.For(t, func() bool {
		ends, err := b.Admin.ListCommittedOffsets(t.Context(), "t")
		return err == nil && ends["t"][0].Offset == 2
	})
	begin("open")
	c := b.Command(find.Command)
	c.Fails(find.ErrNone.Error(), "t", "-k", "aborted")
	c.Fails("held back by an open transaction", "t", "-k", "open")
	c.Fails("no record matches", "t", "--text", "aborted")
	c.Fails("held back by an open transaction", "t", "--text", "open")
}

func TestFindIndexFilesGoIfTheSettingWentWhileTheBrokerWasDown(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	index := filepath.Join(dir, "t-0", "00000000000000000000.keyindex")
	clitest.Check(t, os.Mkdir(filepath.Dir(index), 0o700))
	clitest.Check(t, os.WriteFile(index, []byte("stale"), 0o600))
	clitest.Check(t, os.WriteFile(filepath.Join(dir, "t-0", "00000000000000000000.log"), nil, 0o600))
	embedtest.StartBroker(t, "log.dirs="+dir)
	waittest.For(t, func() bool {
		_, err := os.Stat(index)
		return errors.Is(err, os.ErrNotExist)
	})
}
