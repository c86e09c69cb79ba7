package zookeeper

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/peer"
)

// executioner stands between a process and ZooKeeper and kills the process when it sends one of its writes, which is carried out all the same, or not.
type executioner struct {
	addr, target string

	mu   sync.Mutex
	left int // writes until then
	late bool
	kill func()        // nil: nobody is to be killed, or has been
	done chan struct{} // closed when it was killed and ZooKeeper has answered, if it was asked
}

func startExecutioner(t *testing.T, target string) *executioner {
	t.Helper()
	e := &executioner{addr: harness.FreeAddr(t), target: target}
	l, err := net.Listen("tcp", e.addr)
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { e.serve(c) })
		}
	})
	t.Cleanup(func() { // all clients have ended
		_ = l.Close()
		running.Wait()
	})
	return e
}

func (e *executioner) serve(from net.Conn) {
	defer from.Close()
	to, err := net.DialTimeout("tcp", e.target, time.Second)
	if err != nil {
		return
	}
	defer to.Close()
	answered := make(chan struct{}, 1)
	go answer(from, to, answered)
	for first := true; ; first = false {
		var size [4]byte
		if _, err := io.ReadFull(from, size[:]); err != nil {
			return
		}
		request := make([]byte, binary.BigEndian.Uint32(size[:])) // of gregor, which is not hostile
		if _, err := io.ReadFull(from, request); err != nil {
			return
		}
		request = append(size[:], request...)
		// The first is of the session. The others begin with a number and their kind: create, delete, set, multi, create2.
		if !first && len(request) >= 12 && slices.Contains([]uint32{1, 2, 5, 14, 15}, binary.BigEndian.Uint32(request[8:])) && e.atLast() {
			if e.late {
				select { // of an earlier request
				case <-answered:
				default:
				}
				_, _ = to.Write(request)
				<-answered
			}
			close(e.done)
			return
		}
		if _, err := to.Write(request); err != nil {
			return
		}
	}
}

// answer passes on what ZooKeeper says, also to the dead.
func answer(from, to net.Conn, answered chan<- struct{}) {
	defer from.Close()
	defer close(answered)
	buf := make([]byte, 64<<10)
	for {
		n, err := to.Read(buf)
		if err != nil {
			return
		}
		_, _ = from.Write(buf[:n])
		select {
		case answered <- struct{}{}:
		default:
		}
	}
}

// atLast counts a write, and kills the process if it is the one.
func (e *executioner) atLast() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.left--; e.left != -1 || e.kill == nil {
		return false
	}
	e.kill()
	e.kill = nil
	return true
}

// run runs a command that is killed at one of its writes to ZooKeeper, and says whether it came to that.
func (e *executioner) run(t *testing.T, writes int, late bool, args ...string) bool {
	t.Helper()
	var output bytes.Buffer
	cmd := exec.CommandContext(t.Context(), harness.Binary(t), args...)
	cmd.Stdout, cmd.Stderr = &output, &output
	e.mu.Lock()
	e.left, e.late, e.done = writes, late, make(chan struct{})
	e.kill = func() { _ = cmd.Process.Kill() }
	err := cmd.Start()
	e.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	err = cmd.Wait()
	e.mu.Lock()
	killed, done := e.kill == nil, e.done
	e.kill = nil
	e.mu.Unlock()
	if killed {
		<-done
	} else if err != nil {
		t.Fatalf("gregor %s: %v:\n%s", strings.Join(args, " "), err, output.String())
	}
	return killed
}

// moved is a data directory whose metadata goes to ZooKeeper and back.
type moved struct {
	t    *testing.T
	dir  string
	exec *executioner
}

// unmarked says whether there is a cluster at a place and a broker would start on it.
func (m *moved) unmarked(place ...string) bool {
	m.t.Helper()
	has := func(path string) bool {
		code, output := harness.RunArgs(m.t, harness.Binary(m.t), append([]string{"meta", "get", path}, place...), time.Minute)
		if code != 0 && !strings.Contains(output, "does not exist") {
			m.t.Fatalf("reading %s of %v: %s", path, place, output)
		}
		return code == 0
	}
	return has("/cluster/id") && !has("/gregor/unfinished") && !has("/gregor/moved")
}

// killedOnce moves the metadata and is killed at a write, then repeats the command. Nothing of that is seen but on one side.
func (m *moved) killedOnce(verb, zk string, writes int, late bool) (killed bool) {
	m.t.Helper()
	here, there := []string{"--data-dir", m.dir}, []string{"--zookeeper", zk}
	command := append(append([]string{"meta", verb}, here...), there...)
	if killed = m.exec.run(m.t, writes, late, command...); killed {
		at := fmt.Sprintf("%s, killed at write %d, which arrived: %v", verb, writes, late)
		if m.unmarked(here...) && m.unmarked(there...) {
			m.t.Errorf("%s: a broker would start on either side", at)
		}
		if code, output := harness.RunArgs(m.t, harness.Binary(m.t), command, time.Minute); code != 0 {
			m.t.Fatalf("%s: it cannot be repeated: %s", at, output)
		}
	}
	if m.unmarked(here...) != (verb == "import") || m.unmarked(there...) != (verb == "export") {
		m.t.Errorf("%s: a broker would start on what was moved away, or not on what has come", verb)
	}
	return killed
}

// TestMoveKilled kills gregor data meta at each of its writes to ZooKeeper, once before it arrives and once after: a
// broker starts on one side at most, and the command can be repeated.
func TestMoveKilled(t *testing.T) {
	long.Only(t)
	m := &moved{t: t, dir: t.TempDir(), exec: startExecutioner(t, peer.ZooKeeper(t))}
	embedded := harness.Config{Dir: m.dir, Set: []string{"broker.id=1", "offsets.topic.num.partitions=4", "group.initial.rebalance.delay.ms=0"}}
	b := harness.Start(t, embedded)
	o := &owned{t: t, records: map[string]int{}}
	for n := range 5 {
		o.produce(b.Addr(), o.create(b.Addr(), fmt.Sprintf("topic-%d", n), n), 20)
	}
	before := o.describe(b.Addr())
	b.Stop(t)

	kills := map[string]int{}
	for n := 0; ; n++ {
		zk := fmt.Sprintf("%s/killed/%d", m.exec.addr, n) // a new path each time
		again := false
		for _, verb := range []string{"export", "import"} {
			if m.killedOnce(verb, zk, n/2, n%2 == 1) {
				kills[verb]++
				again = true
			}
		}
		if !again {
			break
		}
	}
	t.Logf("killed %v", kills)
	if kills["export"] < 6 || kills["import"] != 2 { // the path, the mark, the nodes and the end; the mark
		t.Errorf("killed %v", kills)
	}

	zk := m.exec.addr + "/killed/last"
	if !m.exec.run(t, 3, true, "meta", "export", "--data-dir", m.dir, "--zookeeper", zk) {
		t.Error("it was not killed")
	}
	refused(t, 20*time.Second, harness.Config{Dir: m.dir, Set: onZooKeeper(zk, 1)}, "only a part of what was to be moved there from "+m.dir, "repeat the gregor data meta export")
	b = harness.Start(t, embedded) // the source goes on
	if after := o.describe(b.Addr()); !slices.Equal(before, after) {
		t.Errorf("home again: metadata differs:\nbefore\n%s\nnow\n%s", strings.Join(before, "\n"), strings.Join(after, "\n"))
	}
	for topic := range o.records {
		o.read(b.Addr(), topic)
	}
}
