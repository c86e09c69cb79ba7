package simulation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/simnet"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
	"gregor/log/vfs/crashfs"
)

const (
	port = 9092
	// stopTime is how long a service manager waits for a broker to stop before it kills it.
	stopTime = 30 * time.Second
)

// node is a machine with a disk, on which one process after the other runs a broker.
type node struct {
	id int32
	// dir is the data directory. It exists twice: on the simulated disk for the logs, and on the real one for the
	// quorum.
	dir string
	// logDirs begins with dir.
	logDirs []string
	disk    *disk
	process *process // nil while the node is down
	// clockOffset is how far its wall clock is ahead.
	clockOffset atomic.Int64
	// boots counts its power cuts.
	boots int
	down  *downtime // nil while it runs
	// lost says that it never starts again.
	lost bool
	// random decides what its crashes leave, so that another goroutine than the run's can crash it.
	random *rand.Rand
}

// process is one life of a broker.
type process struct {
	broker      *broker.Broker
	host        *simnet.Host
	cancelStart context.CancelFunc
	startEnded  chan struct{}
	serving     atomic.Bool
	// stopped gets the result of its stop first. It is nil until that begins.
	stopped chan error
	// ended says that it has been killed, although its goroutines may still run.
	ended atomic.Bool
	// failedToStart says that the start has ended with an error that the disk explains.
	failedToStart atomic.Bool
	// metadata is the file of a single broker that has started. It is on the real disk.
	metadata atomic.Pointer[meta.Local]
	// boots is that of its node when it started.
	boots int
	// stoppedCleanly and hasSyncedAll say how a stop has ended.
	stoppedCleanly, hasSyncedAll bool
	// These are set during the start.
	tree    meta.Tree
	kill    testhook.Kill
	checks  *health.Checks
	backups *backup.Service
	catalog *replica.Catalog
}

func hostName(id int32) string { return fmt.Sprint("node", id) }

func (n *node) name() string { return hostName(n.id) }

func names(nodes []*node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.name())
	}
	return all
}

func (n *node) address() string { return fmt.Sprint(n.name(), ":", port) }

// addNode adds a machine with an empty disk, and does not start it.
func (r *run) addNode() *node {
	n := &node{id: r.nextID, random: r.fork()}
	n.dir = filepath.Join(r.options.Dir, n.name())
	n.logDirs = []string{n.dir, n.dir + "b"}[:r.logDirs]
	r.nextID++
	r.members.Store(r.network.Address(n.name()).String(), member{r, n.id})
	r.emptyDisk(n)
	r.nodes = append(r.nodes, n)
	r.client.setNodes(r.nodeIDs())
	return n
}

func (r *run) emptyDisk(n *node) {
	n.disk = r.newDiskOf(n, crashfs.New())
	for _, dir := range n.logDirs {
		r.check(os.RemoveAll(dir))
		r.check(os.Mkdir(dir, 0o700))
	}
}

func (r *run) nodeIDs() (ids []int32) {
	for _, n := range r.nodes {
		ids = append(ids, n.id)
	}
	return ids
}

// others returns all nodes but one.
func (r *run) others(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(other *node) bool { return other == n })
}

func (r *run) node(id int32) *node {
	if i := slices.Index(r.nodeIDs(), id); i >= 0 {
		return r.nodes[i]
	}
	return nil
}

// settings are the defaults, except that what takes many minutes or days in production happens sooner.
func (r *run) settings(n *node) map[string]string {
	var list []string
	for _, member := range r.nodes {
		list = append(list, member.address())
	}
	settings := map[string]string{
		"node.id":                      strconv.Itoa(int(n.id)),
		"log.dirs":                     strings.Join(n.logDirs, ","),
		"listeners":                    fmt.Sprint("PLAINTEXT://:", port),
		"advertised.listeners":         "PLAINTEXT://" + n.address(),
		"log.roll.ms":                  fmt.Sprint(rollTime.Milliseconds()),
		"gregor.scrub.interval.ms":     fmt.Sprint(scrubInterval.Milliseconds()),
		"gregor.auto.replace.after.ms": fmt.Sprint(replaceAfter.Milliseconds()),
	}
	if len(list) > 1 {
		settings["gregor.cluster"] = strings.Join(list, ",")
	}
	if r.racks != "" {
		settings["broker.rack"] = string(r.racks[n.id])
	}
	if r.hasStore {
		settings["gregor.remote.url"] = "file://" + filepath.Join(r.options.Dir, "store") // start replaces it
	}
	if r.app != nil {
		maps.Copy(settings, r.applicationSettings(n))
	}
	if r.options.Readers {
		maps.Copy(settings, readerSettings())
	}
	maps.Copy(settings, r.options.Settings)
	return settings
}

// start starts a broker on a node that is down, and does not wait for it.
func (r *run) start(n *node) {
	r.noteStart(n)
	p := &process{startEnded: make(chan struct{}), boots: n.boots}
	d, boot := n.disk, fmt.Sprint("boot ", n.boots)
	hook := func(pointer any) {
		p.visit(pointer)
		switch part := pointer.(type) {
		case *network.Network:
			*part = &watchedHost{Host: p.host, run: r, node: n, process: p, paused: &d.paused}
		case *lostend.BootID:
			*part = lostend.BootID(boot)
		case **store.Store:
			(*part).BeforeWrite(d.writeRaft)
		case *objectstore.Store:
			if r.hasStore {
				*part = processStore{Store: r.store, process: p}
			}
		}
		if r.options.Hook != nil {
			r.options.Hook(pointer)
		}
	}
	logger := r.journal.logger(n.name(), &p.ended)
	now := func() time.Time {
		d.paused.pass()
		return time.Now().Add(time.Duration(n.clockOffset.Load()))
	}
	b, err := broker.New(broker.Config{Settings: r.settings(n), FS: d, Now: now, Logger: logger, TestHook: hook})
	if !r.check(err) {
		return
	}
	ctx, cancel := context.WithCancel(r.ctx)
	p.broker, p.host, p.cancelStart = b, r.network.Boot(n.name()), cancel
	n.process = p
	go func() {
		defer close(p.startEnded)
		began := time.Now()
		err := b.Start(ctx)
		switch {
		case err == nil && !p.ended.Load():
			r.startedAt.Store(n.name(), began)
		case ctx.Err() != nil || p.ended.Load():
		case d.refused.Load():
			r.journal.printf("%s does not start on its failing disk: %v", n.name(), err)
			p.failedToStart.Store(true)
		default:
			r.failf("%s does not start: %w", n.name(), err)
		}
		p.serving.Store(err == nil)
	}()
}

func (p *process) visit(pointer any) {
	switch part := pointer.(type) {
	case *testhook.Kill:
		p.kill = *part
	case **health.Checks:
		p.checks = *part
	case **backup.Service:
		p.backups = *part
	case **replica.Manager:
		p.catalog = (*part).Catalog()
	case *meta.Tree:
		p.tree = *part
		if file, isEmbedded := (*part).(*meta.Local); isEmbedded {
			p.metadata.Store(file)
		}
	}
}

// end keeps a process from its metadata file. Its goroutines go on for a while, on a disk that no later process has,
// and must not record there that they have completed something, such as the deletion of a topic.
func (p *process) end() {
	p.ended.Store(true)
	p.cancelStart()
	if file := p.metadata.Load(); file != nil {
		_ = file.Close() // every change is in the file already
	}
}

// kill ends the processes of nodes at one instant, as kill -9 does.
func (r *run) kill(nodes ...*node) { r.crash(nodes, (*simnet.Host).Kill, crashfs.KeepAll()) }

// cutPower stops the machines of nodes at one instant. Their disks keep a random part of what was not synced.
func (r *run) cutPower(nodes ...*node) {
	for _, n := range nodes {
		n.boots++
	}
	r.crash(nodes, (*simnet.Host).PowerOff, crashfs.Random())
}

// loseDisks is cutPower for machines that come back with empty disks.
func (r *run) loseDisks(nodes ...*node) {
	r.cutPower(nodes...)
	for _, n := range nodes {
		r.emptyDisk(n)
	}
}

// crash first separates the processes from the network, the store and their disks. Nothing that they do while their
// goroutines end can then reach another node or a later process.
func (r *run) crash(nodes []*node, disconnect func(*simnet.Host), policy crashfs.Policy) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.process == nil })
	for _, n := range nodes {
		r.noteEnd(n)
		disconnect(n.process.host)
		n.disk.raft.gone.Store(true)
		n.process.end()
	}
	for _, n := range nodes {
		old := n.disk
		left := old.fuse.disarm()
		if left == nil {
			left = old.stored.CrashClone(n.random, policy)
		} else {
			n.boots++ // the fuse has cut the power
		}
		n.disk = r.newDiskOf(n, left)
		old.repair()
		close(old.fuse.released)
	}
	for _, n := range nodes {
		p := n.process
		n.process = nil
		<-p.startEnded
		if p.serving.Load() {
			_ = p.kill() // a killed process reports nothing
		}
	}
}

// beginStop asks a broker to stop, unless it is still starting or has been asked.
func (r *run) beginStop(n *node) {
	p := n.process
	if p.stopped != nil || !p.serving.Load() {
		return
	}
	r.incidents.add(&incident{causes: byOutage, node: n.name(), ended: time.Now()})
	ctx, cancel := context.WithTimeout(r.ctx, stopTime)
	p.stopped = make(chan error, 2)
	context.AfterFunc(ctx, func() { p.stopped <- ctx.Err() })
	go func() {
		defer cancel()
		p.stopped <- p.broker.Shutdown(ctx)
	}()
}

// stop asks a broker that serves to stop, and waits for as long as a service manager. The caller must then kill it.
func (r *run) stop(n *node) error {
	r.beginStop(n)
	return <-n.process.stopped
}

// checkCleanStop takes the result of stop. A node may be kept from storing a last moment, and then keeps its disk.
func (r *run) checkCleanStop(n *node, err error) {
	// A stop needs some fifty syncs in a row, each of which then ends in a later time slice.
	isStarved := errors.Is(err, context.DeadlineExceeded) && n.disk.paused.period.Load() >= int64(time.Second/2)
	if err != nil && !errors.Is(err, backup.ErrNodeIncomplete) && !r.journal.excuses(starvedStop, isStarved) {
		r.failf("%s does not stop cleanly: %w", n.name(), err)
	}
}

// shutDown stops a node cleanly.
func (r *run) shutDown(n *node) {
	r.checkCleanStop(n, r.stop(n))
	r.kill(n)
}
