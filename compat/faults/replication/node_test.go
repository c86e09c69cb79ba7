package replication

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	testcluster "gregor/compat/internal/cluster"
	"gregor/compat/internal/nameserver"
	"gregor/compat/internal/proxy"
	"gregor/compat/internal/volume"
	"gregor/compat/peer"
)

// gregor stands in place of a Kafka version for the broker under test.
const gregor = "gregor"

// process is what gregor and Apache Kafka have in common.
type process interface {
	Stop(testing.TB)
	Kill(testing.TB)
	Log() string
}

// node is one broker id with its directory, addresses and settings, on which either gregor or Kafka runs.
// Clients connect to it directly, so they still reach a broker that the others cannot.
type node struct {
	t        *testing.T
	id       int32
	dir      string
	addr     string       // for clients
	metrics  string       // gregor's HTTP listener
	proxy    *proxy.Proxy // in front of the listener for other brokers
	disk     *volume.Disk // nil if dir is on the machine's own file system
	peerAddr string       // the proxy's address as the other brokers know it
	direct   *kgo.Broker  // sends requests to this broker and no other
	own      []string     // the settings that say who and where it is
	settings []string
	options  []testcluster.Option
	stalls   *stalls // nil if no responses are checked
	config   string  // gregor's server.properties
	command  string  // runs binary
	binary   string  // a symbolic link to the gregor that it runs
	file     string  // the server.properties that Kafka last ran with, if it did

	gregor  *harness.Broker // nil until it first runs
	running process         // nil while the node is down
	all     []process       // every process that has a log
	backup  string          // an earlier copy of dir, if one was made

	resumeDisk func() // ends a hang of the disk, if there is one

	listing sync.Mutex // guards listed and files
	listed  time.Time
	files   []string
}

func newNode(t *testing.T, id int32, disk *volume.Disk, names *nameserver.Server) *node {
	t.Helper()
	n := &node{t: t, id: id, disk: disk, addr: harness.FreeAddr(t), metrics: harness.FreeAddr(t), resumeDisk: func() {}}
	n.config = filepath.Join(t.TempDir(), "server.properties")
	if n.dir = filepath.Join(t.TempDir(), "data"); disk != nil {
		n.dir = filepath.Join(disk.Dir, "data")
	}
	n.binary = filepath.Join(t.TempDir(), "gregor")
	n.use(harness.Binary(t))
	internal := harness.FreeAddr(t)
	n.proxy = proxy.Start(t, internal)
	n.peerAddr, n.command = n.proxy.Addr, n.binary
	if names != nil {
		n.peerAddr = nameserver.Name(fmt.Sprint("broker-", id), n.proxy.Addr)
		n.command = names.Wrap(t, n.binary, n.dir)
	}
	n.own = []string{
		fmt.Sprint("broker.id=", id),
		"broker.rack=" + rack(id),
		"log.dirs=" + n.dir,
		fmt.Sprintf("listeners=CLIENT://%s,INTERNAL://%s", n.addr, internal),
		fmt.Sprintf("advertised.listeners=CLIENT://%s,INTERNAL://%s", n.addr, n.peerAddr),
		"listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT",
		"inter.broker.listener.name=INTERNAL",
	}
	return n
}

// configure sets the settings for the next start.
func (n *node) configure(shared []string) {
	n.settings = slices.Concat(n.own, shared)
	settings := append(slices.Clone(n.settings), "gregor.metrics.listener="+n.metrics)
	must(n.t, os.WriteFile(n.config, []byte(strings.Join(settings, "\n")), 0o644))
}

// use chooses the executable for the next start of gregor.
func (n *node) use(binary string) {
	must(n.t, os.RemoveAll(n.binary))
	must(n.t, os.Symlink(binary, n.binary))
}

func rack(id int32) string { return fmt.Sprint("rack-", id) }

func (n *node) String() string { return fmt.Sprint("broker ", n.id) }

// start starts gregor or a version of Kafka, and waits until it is ready.
func (n *node) start(software string) {
	n.t.Helper()
	n.launch(software)
	n.awaitReady()
}

func (n *node) awaitReady() {
	n.t.Helper()
	if n.pid() > 0 {
		n.gregor.AwaitReady(n.t)
	}
}

// launch waits only for a Kafka to be ready. After Kafka, gregor gets nothing but Kafka's own settings file.
func (n *node) launch(software string) {
	n.t.Helper()
	n.proxy.SetRefusing(false)
	switch {
	case software != gregor:
		kafka := peer.StartAt(n.t, n.addr, software, "", n.dir, n.settings...)
		n.running, n.file = kafka, kafka.File
	case n.gregor != nil:
		n.gregor.Relaunch(n.t)
		n.running = n.gregor
	default:
		n.gregor = testcluster.Launch(n.t, harness.Config{
			File: cmp.Or(n.file, n.config), Binary: n.command,
			ExcusedStop: "the backup may lack the newest changes", // a fault may have taken the majority or the bucket
		}, n.options...)
		n.running = n.gregor
		if n.stalls != nil {
			n.stalls.follow(n.t, n.id, n.gregor.LogFile())
		}
	}
	if !slices.Contains(n.all, n.running) {
		n.all = append(n.all, n.running)
	}
}

// stop sends SIGTERM and waits for the end.
func (n *node) stop() { n.end(process.Stop) }

// kill sends SIGKILL and waits for the end.
func (n *node) kill() { n.end(process.Kill) }

func (n *node) end(how func(process, testing.TB)) {
	n.resumeDisk() // a process that waits for its disk cannot end
	if n.running != nil {
		how(n.running, n.t)
		n.running = nil
		n.proxy.SetRefusing(true)
	}
}

// pid returns the process id of gregor, or 0 if it does not run.
func (n *node) pid() int {
	if n.gregor == nil {
		return 0
	}
	return n.gregor.PID()
}

func (n *node) signal(s syscall.Signal) {
	if pid := n.pid(); pid > 0 {
		_ = syscall.Kill(pid, s) // a process that has ended by itself is reported by cluster.crashed
	}
}

// openFiles returns what the file descriptors of a process refer to.
func openFiles(pid int) (targets []string) {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil {
			targets = append(targets, target)
		}
	}
	return targets
}

// currentFiles is openFiles for many goroutines at once. They share a listing that began after their call.
func (n *node) currentFiles() []string {
	called := time.Now()
	n.listing.Lock()
	defer n.listing.Unlock()
	if n.listed.Before(called) {
		n.listed = time.Now()
		n.files = openFiles(n.pid())
	}
	return n.files
}

// usage is what a broker could leak.
type usage struct {
	goroutines, sockets int
	deleted             []string // files that are open and have no name
}

func (n *node) usage() (u usage, err error) {
	hasCopy := false // of the quorum's database, which is in memory; a second one would be a leak
	for _, target := range openFiles(n.pid()) {
		if strings.HasPrefix(target, "socket:") {
			u.sockets++
		} else if strings.HasPrefix(target, "/memfd:raft.db") && !hasCopy {
			hasCopy = true
		} else if strings.HasSuffix(target, " (deleted)") && !strings.Contains(target, cachedChunk) {
			u.deleted = append(u.deleted, target)
		}
	}
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + n.metrics + "/metrics")
	if err != nil {
		return u, err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil {
		return u, err
	}
	_, rest, _ := strings.Cut(string(page), "\ngo_goroutines ")
	value, _, _ := strings.Cut(rest, "\n")
	u.goroutines, err = strconv.Atoi(value)
	return u, err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
