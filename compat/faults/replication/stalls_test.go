package replication

import (
	"bytes"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
)

// stalls finds the separations that no fault has planned. On a busy machine any broker may stand still for seconds,
// lose its partitions meanwhile, and then respond to clients before it hears of that. The brokers log their suspicion
// before they act on it, so reading their logs before each request is early enough for the checker of responses.
type stalls struct {
	separate func(nodes ...int32)
	sign     *regexp.Regexp

	mu    sync.Mutex // taken before the checker's
	logs  []*brokerLog
	signs int // found so far
}

type brokerLog struct {
	node int32
	file *os.File
	read int64 // the end of the last whole line that was read
}

func newStalls(separate func(nodes ...int32)) *stalls {
	const signs = `msg="(?:broker does not respond to heartbeats" broker=(\d+)|` +
		`broker responds, but cannot reach this one|the connection to ZooKeeper is lost)`
	return &stalls{separate: separate, sign: regexp.MustCompile(signs)}
}

// follow adds the log of a broker.
func (s *stalls) follow(t *testing.T, node int32, path string) {
	t.Helper()
	file, err := os.Open(path)
	must(t, err)
	t.Cleanup(func() { file.Close() })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logs = append(s.logs, &brokerLog{node: node, file: file})
}

// notice separates the brokers that new lines of the logs suspect, and returns the number of all such lines.
func (s *stalls) notice() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.noticeLocked()
}

func (s *stalls) noticeLocked() int {
	for _, log := range s.logs {
		// Reading fails only after the test has closed the file.
		text, _ := io.ReadAll(io.NewSectionReader(log.file, log.read, math.MaxInt32))
		text = text[:bytes.LastIndexByte(text, '\n')+1]
		log.read += int64(len(text))
		for _, match := range s.sign.FindAllSubmatch(text, -1) {
			suspect := log.node
			if other, err := strconv.Atoi(string(match[1])); err == nil {
				suspect = int32(other)
			}
			s.separate(suspect)
			s.signs++
		}
	}
	return s.signs
}

// rejoin holds all brokers to the news again, unless one stalls while it checks that all are in sync.
func (c *cluster) rejoin() {
	c.t.Helper()
	before := c.stalls.notice()
	c.awaitHealthy()
	c.stalls.mu.Lock()
	defer c.stalls.mu.Unlock()
	if c.stalls.noticeLocked() == before {
		c.responses.Rejoin()
	}
}

// noticingConn looks for stalls before the checker sees a request.
type noticingConn struct {
	net.Conn
	stalls *stalls
}

func (c noticingConn) Write(p []byte) (int, error) {
	c.stalls.notice()
	return c.Conn.Write(p)
}

func TestStallsAreFoundInTheLogs(t *testing.T) {
	var separated []int32
	s := newStalls(func(nodes ...int32) { separated = append(separated, nodes...) })
	log, err := os.Create(filepath.Join(t.TempDir(), "broker.log"))
	must(t, err)
	defer log.Close()
	s.follow(t, 1, log.Name())
	for _, step := range []struct {
		text string
		want []int32
	}{
		{text: `msg="broker is down: its listener refuses connections" broker=2` + "\n"},
		{text: `msg="broker does not respond to heartbeats" broker=1`},
		{text: "2 address=127.0.0.1:9092\n", want: []int32{12}},
		{text: `msg="the connection to ZooKeeper is lost; clients are served on"` + "\n", want: []int32{12, 1}},
	} {
		_, err := log.WriteString(step.text)
		must(t, err)
		s.notice()
		if !slices.Equal(separated, step.want) {
			t.Fatalf("after %q, the brokers %v are separated, want %v", step.text, separated, step.want)
		}
	}
}
