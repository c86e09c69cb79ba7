package command_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/term/terminal"
)

func piped(b *embedtest.Broker, stdin string) clitest.Command {
	c := b.Command(produce.Command)
	c.Stdin = stdin
	return c
}

func read(b *embedtest.Broker, args ...string) string {
	return b.Command(consume.Command).Output(append(args, "--to=end")...)
}

func TestProduceFlagsShapeRecords(t *testing.T) {
	b := embedtest.StartBroker(t)
	for i, tc := range []struct{ flags, line, want string }{
		{"", "hello\n", `"key":null,"value":"hello","headers":[]`},
		{"--key= --acks=1", "\n", `"key":"","value":""`},
		{`-K \t -z zstd`, "k\ta\tb", `"key":"k","value":"a\tb"`},
		{"-K : -Z", "k:", `"key":"k","value":null`},
		{"-H a=1,2 -H a==", "v", `[{"key":"a","value":"1,2"},{"key":"a","value":"="}]`},
		{"--format=json -k k", "\n" + `{"value":{"a": 1.0}}`, `"key":"k","value":"{\"a\": 1.0}"`},
	} {
		topic := fmt.Sprint("new-", i)
		piped(b, tc.line).Output(append(strings.Fields(tc.flags), topic)...)
		if got := read(b, topic, "--format=json"); !strings.Contains(got, tc.want) || strings.Count(got, "\n") != 1 {
			t.Errorf("%s: got %s, want %s", tc.flags, got, tc.want)
		}
	}
}

func TestProduceSplitsItsInput(t *testing.T) {
	b := embedtest.StartBroker(t, "message.max.bytes=1000")
	const binary = "\xff\xfe\r\n\x00"
	file := clitest.WriteFile(t, binary)
	const dump = `{"topic":"x","partition":0,"offset":0,"headers":["h",null],"key":"k","payload":"` + "\xff\"}"
	for i, tc := range []struct{ flags, stdin, want, warning string }{
		{"", "a\rb\r", "=a|=b|", "end in CR"},
		{"", "a\rb\n", "=a\rb|", "has a CR"},
		{"--raw", "a\x00b\x00", "=a\x00b\x00|", ""},
		{"--raw", "a\rb\r", "=a\rb\r|", ""},
		{"-K:", "k:a\n\nk:b\r\n \r\n", "k=a|k=b|", ""},
		{`-D \0`, "\xff\xfea\r\n\x00b", "=\xff\xfea\r\n|=b|", ""},
		{"--whole-file -k k " + file + " -", "", "k=" + binary + "|k=|", ""},
		{"-l -", "a\nb", "=a|=b|", ""},
		{"-J", dump, "k=\xff|", ""},
		{"", dump, "=" + dump + "|", "kcat -J"},
	} {
		topic := fmt.Sprint("t", i)
		_, stderr, err := piped(b, tc.stdin).Run(append(strings.Fields(tc.flags), "-t", topic)...)
		clitest.Check(t, err)
		got := read(b, topic, "-f%k=%s|")
		if got != tc.want || !strings.Contains(stderr, tc.warning) || tc.warning == "" && stderr != "" {
			t.Errorf("%s %q: got %q and the warning %q, want %q and %q", tc.flags, tc.stdin, got, stderr, tc.want, tc.warning)
		}
	}
	piped(b, "").Fails("add --whole-file or --lines", "-t", "t", file)
	piped(b, "").Fails("sends the bytes as they are", "t", "--whole-file", "-K:")
	piped(b, "\x89PNG\r\n\x1a\n\x00\x00").Fails("has NUL bytes", "image")
	if got := read(b, "image", "-f%s|"); got != "" {
		t.Errorf("a part of the file was written: %q", got)
	}
	piped(b, "\xff\xfea").Fails("use --raw or --whole-file", "t")
	piped(b, "").Fails("TOPIC is missing", "-J")
	piped(b, strings.Repeat("x", 1001)).Fails("raise max.message.bytes", "t", "--whole-file")
}

func TestProduceJSONKeepsEverything(t *testing.T) {
	b := embedtest.StartBroker(t, "num.partitions=3")
	var lines string
	for i, rest := range []string{
		`"key_base64":"/wA=","value_base64":"gAo=","headers":[]`,
		`"key":"","value":null,"headers":[{"key":"h","value":null},{"key":"h","value":""}]`,
		`"key":null,"value":"","headers":[{"key":"","value_base64":"/w=="}]`,
	} {
		lines += fmt.Sprintf(`{"topic":"t","partition":2,"offset":%d,"timestamp":%d,%s}`+"\n", i, 1700000000000-i, rest)
	}
	piped(b, lines).Output("t", "--format=json", "--keep-partition")
	if got := read(b, "t", "--format=json"); got != lines {
		t.Errorf("got\n%swant\n%s", got, lines)
	}
}

func TestProduceWarnsOfExpiredTimestamps(t *testing.T) {
	b := embedtest.StartBroker(t)
	now := time.Now()
	seconds, lastMonth := now.Unix(), now.AddDate(0, -1, 0).UnixMilli()
	for i, tc := range []struct {
		key, value string
		timestamp  int64
		want       string
	}{
		{"retention.ms", "86400000", seconds, "write milliseconds, not seconds"},
		{"retention.ms", "86400000", lastMonth, "raise retention.ms"},
		{"retention.ms", "86400000", now.UnixMilli(), ""},
		{"retention.ms", "9223372036854775807", lastMonth, ""},
		{"retention.ms", "-1", lastMonth, ""},
		{"cleanup.policy", "compact", lastMonth, ""},
		{"message.timestamp.type", "LogAppendTime", lastMonth, ""},
	} {
		topic := fmt.Sprint("t", i)
		_, err := b.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{tc.key: &tc.value}, topic)
		clitest.Check(t, err)
		line := fmt.Sprintf(`{"key":"k","value":"v","timestamp":%d}`+"\n", tc.timestamp)
		_, stderr, err := piped(b, `{"key":"k","value":"v"}`+"\n"+line+line).Run(topic, "--format=json")
		clitest.Check(t, err)
		warnedOnce := strings.Count(stderr, "\n") == 1 && strings.Contains(stderr, "line 2: ")
		if tc.want == "" && stderr != "" || tc.want != "" && !(warnedOnce && strings.Contains(stderr, tc.want)) {
			t.Errorf("%s=%s, timestamp %d: got %q, want %q", tc.key, tc.value, tc.timestamp, stderr, tc.want)
		}
	}
}

func TestProduceInputLargerThanTheBuffers(t *testing.T) {
	b := embedtest.StartBroker(t, "message.max.bytes=3000000")
	var text strings.Builder
	for i := range 100_000 {
		fmt.Fprintln(&text, i)
	}
	text.WriteString(strings.Repeat("x", 3000000-84))
	file := filepath.Join(t.TempDir(), "lines")
	clitest.Check(t, os.WriteFile(file, []byte(text.String()), 0o600))
	piped(b, "last").Output("t", file, "-")
	if got := read(b, "t"); got != text.String()+"\nlast\n" {
		t.Errorf("the %d bytes that were read differ from the input", len(got))
	}
}

func TestProduceStopsAtTheFirstBadLine(t *testing.T) {
	b := embedtest.StartBroker(t, "message.max.bytes=1000")
	piped(b, "k:1\nbad\nk:2\n").Fails(`line 2: the key separator ":" is missing (1 record acknowledged)`, "t", "-K:")
	piped(b, "2\n"+strings.Repeat("x", 990)+"\n3\n").Fails("raise max.message.bytes", "t")
	piped(b, "4").Fails("no partition 1", "t", "-p1")
	piped(b, "5").Fails("no such file", "t", "-", filepath.Join(t.TempDir(), "missing"))
	piped(b, "6").Fails("must be all or 1", "t", "--acks=0")
	if got := read(b, "t"); got != "1\n2\n" {
		t.Errorf("got %q", got)
	}
}

func TestProduceBrokerRejects(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t, "log.cleanup.policy=compact", "auto.create.topics.enable=false")
	b.CreateTopic("orders", 1)
	piped(b, "no key").Fails("without key (INVALID_RECORD) (0 records acknowledged)", "orders")
	later := map[string]*string{
		"cleanup.policy": new("delete"), "gregor.deliver.to": new("orders"), "gregor.deliver.headers": new("true"),
	}
	_, err := b.Admin.CreateTopic(t.Context(), 1, 1, later, "later")
	clitest.Check(t, err)
	piped(b, "v").Fails("soon", "later", "-kk", "-Hgregor-deliver-after=soon")
	piped(b, "v").Fails("ASCII letters", "my orders")
	piped(b, "v").Fails("did you mean orders?", "ordes", "--timeout=4s")
}

func TestProduceOldMessageFormats(t *testing.T) {
	for _, version := range []string{"0.8.2", "0.9.0", "0.10.2-IV0"} {
		b := embedtest.StartBroker(t, "log.message.format.version="+version)
		piped(b, "a\nb").Output("t")
		piped(b, "c").Fails("no headers", "t", "-Ha=b")
		if got := read(b, "t"); got != "a\nb\n" {
			t.Errorf("%s: got %q", version, got)
		}
	}
}

func TestProduceLastingRejectionIsNotReportedAsSilence(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	_, err := b.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"gregor.write.enabled": new("false")}, "t")
	clitest.Check(t, err)
	piped(b, "v").Fails("keeps rejecting the records: partition t-0 is closed", "t", "--timeout=3s")
}

// startProducing runs produce on an input that stays open, and returns when its first record has arrived.
func startProducing(ctx context.Context, t *testing.T, b *embedtest.Broker) (stdin io.Writer, result <-chan error) {
	b.CreateTopic("t", 1)
	r, w := io.Pipe()
	t.Cleanup(func() { w.Close() })
	c := produce.Command(terminal.Streams{In: r, Err: io.Discard})
	c.SilenceErrors, c.SilenceUsage = true, true
	c.SetArgs([]string{"t", "-b", b.Addr(), "--timeout=3s"})
	done := make(chan error, 1)
	go func() {
		defer r.Close()
		done <- c.ExecuteContext(ctx)
	}()
	_, err := io.WriteString(w, "first\nunfinished")
	clitest.Check(t, err)
	b.Command(consume.Command).Output("t", "--count=1")
	return w, done
}

func TestProduceBrokerGoesAway(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	stdin, result := startProducing(t.Context(), t, b)
	clitest.Check(t, b.Shutdown(t.Context()))
	fmt.Fprintln(stdin)
	if err := <-result; err == nil || !strings.Contains(err.Error(), "acknowledged)") {
		t.Errorf("got %v", err)
	}
}

func TestProduceInterrupt(t *testing.T) {
	b := embedtest.StartBroker(t)
	ctx, interrupt := context.WithCancel(t.Context())
	_, result := startProducing(ctx, t, b)
	interrupt()
	if err := <-result; err == nil || !strings.Contains(err.Error(), "(1 record acknowledged)") {
		t.Errorf("got %v", err)
	}
}
