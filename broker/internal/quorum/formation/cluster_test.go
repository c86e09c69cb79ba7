package formation

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
)

// testCluster runs real nodes on a network in memory, on the clock of a synctest bubble.
type testCluster struct {
	t        *testing.T
	network  *quorumtest.Network
	machines []*machine
	a, b, c  *machine
}

type machine struct {
	cluster *testCluster
	Config
	cancel  context.CancelFunc
	started chan struct{} // closed when Start has returned member and err
	member  *Member
	err     error

	mu     sync.Mutex
	reason string
}

// pass lets fake time pass. It panics outside a synctest bubble.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// inCluster runs a test with the machines a, b and c, which have not been started.
func inCluster(t *testing.T, test func(*testing.T, *testCluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, network: quorumtest.NewNetwork(1)}
		c.a, c.b, c.c = c.add("a", "a,b,c"), c.add("b", "a,b,c"), c.add("c", "a,b,c")
		defer func() {
			for _, m := range c.machines {
				m.kill()
			}
			c.network.Wait()
		}()
		test(t, c)
	})
}

// inRunningCluster runs a test with a cluster whose tree has the node /kept.
func inRunningCluster(t *testing.T, test func(*testing.T, *testCluster)) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		up(c.a, c.b, c.c)
		c.a.write("/kept")
		test(t, c)
	})
}

func (c *testCluster) add(address, list string) *machine {
	m := &machine{cluster: c}
	m.Config = Config{
		Nodes: strings.Split(list, ","), Address: address, NodeID: -1, FS: vfs.OS(), Network: c.network.From(address),
		Logger: slog.New(slog.NewTextHandler(c.t.Output(), nil)).With("at", address),
		Waiting: func(reason string) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.reason = reason
		},
	}
	m.use(c.t.TempDir())
	c.machines = append(c.machines, m)
	return m
}

func (m *machine) use(dir string) { m.LogDirs, m.MetadataDir = []string{dir}, dir }

func (m *machine) launch() *machine {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	m.Mux, m.cancel, m.started, m.reason = new(rpc.Mux), cancel, make(chan struct{}), ""
	m.Listeners = route.NewListeners("PLAINTEXT", m.Nodes)
	m.cluster.network.Listen(m.Address, m.Mux)
	go func() {
		defer close(m.started)
		m.member, m.err = Start(ctx, m.Config)
	}()
	return m
}

func up(machines ...*machine) {
	machines[0].cluster.t.Helper()
	for _, m := range machines {
		m.launch()
	}
	for _, m := range machines {
		m.awaitReady()
	}
}

func (m *machine) awaitReady() {
	m.cluster.t.Helper()
	if <-m.started; m.err != nil {
		m.cluster.t.Fatalf("%s does not start: %v", m.Address, m.err)
	}
}

func (m *machine) expectRefusal(text string) {
	m.cluster.t.Helper()
	if <-m.started; m.err == nil || !strings.Contains(m.err.Error(), text) {
		m.cluster.t.Fatalf("%s: got %v, want a refusal with %q", m.Address, m.err, text)
	}
	m.kill()
}

func (m *machine) expectFailure(text string) {
	m.cluster.t.Helper()
	select {
	case err := <-m.member.Failed():
		if !strings.Contains(err.Error(), text) {
			m.cluster.t.Fatalf("%s: got %v, want a failure with %q", m.Address, err, text)
		}
	case <-time.After(time.Minute):
		m.cluster.t.Fatalf("%s keeps running", m.Address)
	}
	m.kill()
}

func (m *machine) expectWaiting(text string) {
	m.cluster.t.Helper()
	select {
	case <-m.started:
		m.cluster.t.Fatalf("%s does not wait: %v", m.Address, m.err)
	case <-time.After(10 * time.Second):
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !strings.Contains(m.reason, text) {
		m.cluster.t.Fatalf("%s waits because %q, want %q", m.Address, m.reason, text)
	}
}

func (m *machine) kill() {
	if m.started == nil {
		return
	}
	m.cluster.network.Listen(m.Address, nil)
	m.cancel()
	if <-m.started; m.member != nil {
		_ = m.member.Abandon()
	}
	m.started, m.member = nil, nil
}

func (m *machine) wipe() {
	m.kill()
	m.use(m.cluster.t.TempDir())
}

// backUp stops the machine and returns a copy of its directory.
func (m *machine) backUp() string {
	m.kill()
	return m.copyDir()
}

// copyDir returns a copy of the machine's directory, which may be in use.
func (m *machine) copyDir() string {
	dir := m.cluster.t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(m.MetadataDir)); err != nil {
		m.cluster.t.Fatal(err)
	}
	return dir
}

func (m *machine) self() rpc.Member { return m.member.Identity.Self }

func (m *machine) write(path string) {
	m.cluster.t.Helper()
	waittest.For(m.cluster.t, func() bool {
		_ = m.member.Node.Multi(context.Background(), meta.CreateOp(path, nil, meta.Persistent))
		return m.has(path)
	})
}

func (m *machine) has(path string) bool {
	_, _, err := m.member.Node.Get(context.Background(), path)
	return err == nil
}

// expectVoters waits until exactly these machines vote, and checks that they have the node /kept.
func (c *testCluster) expectVoters(machines ...*machine) {
	c.t.Helper()
	waittest.For(c.t, func() bool {
		for _, observer := range machines {
			voters := slices.DeleteFunc(observer.member.Node.Servers(), func(s rpc.Server) bool { return !s.Voter })
			missing := func(m *machine) bool {
				return !slices.Contains(voters, rpc.Server{Member: m.self(), Address: m.Address, Voter: true})
			}
			if len(voters) != len(machines) || slices.ContainsFunc(machines, missing) || !observer.has("/kept") {
				return false
			}
		}
		return true
	})
}
