package main

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"gregor/cmd/gregor/internal/term/usage"
)

// asProgram in the environment makes the test binary the program itself.
const asProgram = "TEST_AS_GREGOR"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	goleak.VerifyTestMain(m)
}

// sent are signals that a test sends.
func sent(signals <-chan os.Signal) func() (<-chan os.Signal, func()) {
	return func() (<-chan os.Signal, func()) { return signals, func() {} }
}

// call runs a command line that ends by itself.
func call(environ []string, args ...string) (code int, out, errs string) {
	var o, e bytes.Buffer
	code = run(args, streams{out: &o, err: &e, environ: environ, signals: sent(nil)})
	return code, o.String(), e.String()
}

func TestCommands(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(file, []byte("num.partitions=2\nlog.segment.bytes=big\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args []string
		env  []string
		code int
		want string
	}{
		{args: []string{"version"}, want: "gregor 0.9.0-dev"},
		{args: []string{"help"}, want: "gregor serve"},
		{args: nil, want: "Manage a cluster"},
		{args: []string{"--version"}, want: "gregor " + versionLine() + "\n"},
		{args: []string{"topic", "craete", "orders", "-p", "3"}, code: 1, want: "did you mean create?"},
		{args: []string{"topic", "rm", "orders"}, code: 1, want: "did you mean delete?"},
		{args: []string{"topic", "delete", "--dryrun"}, code: 1, want: "did you mean --dry-run?"},
		{args: []string{"topic", "delete"}, code: 1, want: "TOPIC is missing"},
		{args: []string{"topic", "describe", "a", "b"}, code: 1, want: `unexpected argument "b"`},
		{args: []string{"topic", "list", "--format", "xml"}, code: 1, want: "must be text or json"},
		{args: []string{"config", "check", "\x1b[2J"}, code: 1, want: `gregor: \x1b[2J`},
		{args: []string{"topic", "list", "--timeout", "5"}, code: 1, want: `--timeout "5": must be a duration with a unit`},
		{args: []string{"health", "--wait", "5"}, code: 1, want: `--wait "5": must be a duration with a unit`},
		{args: []string{"perf", "produce", "--count", "1KB"}, code: 1, want: `--count "1KB": must be a whole number`},
		{args: []string{"topic", "create", "-r", "99999"}, code: 1, want: `"99999": is out of range`},
		{args: []string{"stats", "live", "-n", "-1"}, code: 1, want: "0 or more"},
		{args: []string{"help", "serve"}, want: "--data-dir"},
		{args: []string{"usr"}, code: 1, want: "did you mean security user?"},
		{args: []string{"config", "reload", "--profile", "a"}, code: 1, want: "has no such flag"},
		{args: []string{"serv"}, code: 1, want: `gregor: "serv" is not a command; did you mean serve?`},
		{args: []string{"serve", "server.properties"}, code: 1, want: `use --config "server.properties"`},
		{args: []string{"reload", "--timeout", "0"}, code: 1, want: "must be positive"},
		{args: []string{"serve", "--nope"}, code: 1, want: "gregor: unknown flag: --nope"},
		{args: []string{"serve", "--set", "x"}, code: 1, want: `gregor: --set "x": must be key=value`},
		{args: []string{"serve", "--log-level", "loud"}, code: 1, want: `gregor: --log-level "loud": must be`},
		{args: []string{"serve", "--config", filepath.Join(dir, "none")}, code: 1, want: filepath.Join(dir, "none")},
		{args: []string{"serve", "--config", file}, code: 1, want: "gregor: log.segment.bytes=big (" + file + " line 2): not a number of type INT; allowed: a number of at least 14\n"},
		{args: []string{"serve", "--listen", "localhost"}, code: 1, want: "gregor: listeners=PLAINTEXT://localhost (flags): "},
		{args: []string{"serve", "--set", "num.partitions=0"}, code: 1, want: "gregor: num.partitions=0 (--set): value must be at least 1"},
		{args: []string{"serve"}, env: []string{"GREGOR_NUM_PARTITIONS=many"}, code: 1, want: "gregor: num.partitions=many (environment): not a number"},
	} {
		code, out, errs := call(tc.env, tc.args...)
		if code != tc.code || !strings.Contains(out+errs, tc.want) {
			t.Errorf("gregor %s: code %d, want %d and %q; printed\n%s%s", strings.Join(tc.args, " "), code, tc.code, tc.want, out, errs)
		}
	}
}

func TestHintsForKafkasHabits(t *testing.T) {
	for _, c := range []struct{ typed, hint, corrected string }{
		{"start --port 1", "did you mean serve?", "serve"},
		{"serve --port 1", "use --listen PORT", "serve --listen 1"},
		{"serve --override a=b", "use --set KEY=VALUE", "serve --set a=b"},
		{"consume --topic t --from-beginning", "use --from start", "consume --topic t --from start"},
		{"topic create --topic t", "as an argument: gregor topic create TOPIC", "topic create t"},
		{"topic --create --topic=t", "it is a command, as in: gregor topic create", "topic create t"},
		{"topic --topic t --describe", "name a command first, as in: gregor topic ", "topic describe t"},
		{"topic list --brokers a:1", "use -b HOST:PORT", "topic list -b a:1"},
		{"produce t --port 1", "use -b HOST:PORT", "produce t -b a:1"},
		{"data import --from-beginning", "--from-beginning (gregor data import --help", "data import"},
	} {
		if _, _, errs := call(nil, strings.Fields(c.typed)...); !strings.Contains(errs, c.hint) {
			t.Errorf("gregor %s: want %q in %s", c.typed, c.hint, errs)
		}
		if code, _, errs := call(nil, strings.Fields(c.corrected+" --help")...); code != 0 {
			t.Errorf("gregor %s: %s", c.corrected, errs)
		}
	}
}

func TestEveryCommandHasAnExample(t *testing.T) {
	for commands := rootCommand(streams{}).Commands(); len(commands) > 0; commands = commands[1:] {
		c := commands[0]
		if c.Hidden || usage.Original(c) != "" {
			continue
		}
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s has no example", c.CommandPath())
		}
		commands = append(commands, c.Commands()...)
	}
}

// served is a broker that runs in this process.
type served struct {
	line    string
	signals chan os.Signal
	code    chan int
	log     *bytes.Buffer // read it after the end
}

func startServe(t *testing.T, environ []string, args ...string) *served {
	t.Helper()
	r, w := io.Pipe()
	s := &served{signals: make(chan os.Signal, 4), code: make(chan int, 1), log: &bytes.Buffer{}}
	go func() {
		s.code <- run(append([]string{"serve"}, args...), streams{out: w, err: s.log, environ: environ, signals: sent(s.signals)})
		w.Close()
	}()
	line, err := bufio.NewReader(r).ReadString('\n')
	if err != nil {
		t.Fatalf("no ready line (%v); code %d, log:\n%s", err, <-s.code, s.log)
	}
	s.line = line
	return s
}

func (s *served) end(t *testing.T, want int) {
	t.Helper()
	s.signals <- syscall.SIGTERM
	if code := <-s.code; code != want {
		t.Errorf("code %d, want %d; log:\n%s", code, want, s.log)
	}
}

func TestServe(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	s := startServe(t, []string{"GREGOR_NUM_PARTITIONS=2", "GREGOR_NONSENSE=1"}, "--data-dir", dir, "--listen", "127.0.0.1:0", "--set", "no.such.key=1")
	m := regexp.MustCompile(`^gregor \S+ listening on (127\.0\.0\.1:\d+), data in (.*), metadata in .*; try: echo hello \| .* -b (127\.0\.0\.1:\d+).*\n$`).FindStringSubmatch(s.line)
	if m == nil || m[1] != m[3] || m[2] != dir {
		t.Fatalf("ready line %q", s.line)
	}
	conn, err := net.Dial("tcp", m[1])
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	// A second broker on the same data is refused, and on the same address, each in one line that names it.
	code, _, errs := call(nil, "serve", "--data-dir", dir, "--listen", "127.0.0.1:0")
	if code != 1 || strings.Count(lastLines(errs), "\n") != 1 || !strings.Contains(lastLines(errs), dir) {
		t.Errorf("same directory: code %d\n%s", code, errs)
	}
	code, _, errs = call(nil, "serve", "--data-dir", filepath.Join(t.TempDir(), "other"), "--listen", m[1])
	if code != 1 || strings.Count(lastLines(errs), "\n") != 1 || !strings.Contains(lastLines(errs), m[1]) {
		t.Errorf("same address: code %d\n%s", code, errs)
	}

	s.signals <- syscall.SIGHUP
	s.end(t, 0)
	for _, want := range []string{"GREGOR_NONSENSE", "no.such.key", "SIGHUP", "stopped"} {
		if !strings.Contains(s.log.String(), want) {
			t.Errorf("the log does not say %s:\n%s", want, s.log)
		}
	}
	startServe(t, nil, "--data-dir", dir, "--listen", "127.0.0.1:0").end(t, 0)
}

// lastLines are the lines that the program itself printed, without the log.
func lastLines(errs string) string {
	var b strings.Builder
	for line := range strings.Lines(errs) {
		if strings.HasPrefix(line, "gregor: ") {
			b.WriteString(line)
		}
	}
	return b.String()
}

func TestStartErrorsNameThePath(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, data := range []string{file, filepath.Join(file, "below")} {
		code, _, errs := call(nil, "serve", "--data-dir", data, "--listen", "127.0.0.1:0")
		if code != 1 || !strings.Contains(lastLines(errs), file) {
			t.Errorf("%s: code %d\n%s", data, code, errs)
		}
	}
}

func TestReadyLine(t *testing.T) {
	for addr, want := range map[string]string{"[::]:9092": "-b localhost:9092", "0.0.0.0:1": "-b localhost:1", "10.0.0.1:2": "-b 10.0.0.1:2"} {
		if got := readyLine([]string{addr}, "/d", "/d/m", ""); !strings.Contains(got, "listening on "+addr+", data in /d, metadata in /d/m; try") || !strings.Contains(got, want) {
			t.Errorf("%s: %s", addr, got)
		}
	}
	if got := readyLine([]string{"10.0.0.1:2", "10.0.0.2:3"}, "/d", "ZooKeeper at z:1", ""); !strings.Contains(got, "listening on 10.0.0.1:2, 10.0.0.2:3, data") {
		t.Errorf("two listeners: %s", got)
	}
}
