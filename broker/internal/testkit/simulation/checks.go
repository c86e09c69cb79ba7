package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/log/vfs"
)

// recoveryTime is how long the cluster may take to be whole again once a fault has ended.
const recoveryTime = 2 * time.Minute

// ErrNotRepaired is the violation of a cluster that does not become whole again by itself.
var ErrNotRepaired = errors.New("not repaired")

// awaitWhole waits until every node serves and is healthy, and says that every partition has all replicas in sync.
func (r *run) awaitWhole(limit time.Duration) {
	r.await(ErrNotRepaired, "becoming whole", limit, r.checkWhole)
}

func (r *run) checkWhole() error {
	for _, n := range r.nodes {
		if err := r.checkNode(n); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) checkNode(n *node) error {
	if !n.process.serving.Load() {
		return fmt.Errorf("%s is still starting", n.name())
	}
	for _, p := range n.process.checks.Problems() {
		if p.Fails {
			return fmt.Errorf("%s reports that %s", n.name(), p)
		}
	}
	m, err := r.admin.metadata(r.ctx, n.id)
	if err != nil {
		return err
	}
	agrees := n == r.nodes[0] || len(m.Topics) == len(r.layout.Topics) // the layout is that of the previous node
	if len(m.Brokers) != len(r.nodes) || r.node(m.ControllerID) == nil || !agrees {
		return fmt.Errorf("%s knows %d brokers, %d topics and the controller %d",
			n.name(), len(m.Brokers), len(m.Topics), m.ControllerID)
	}
	for _, p := range r.allPartitions(m) {
		d := describe(m, p)
		gone := slices.ContainsFunc(d.Replicas, func(id int32) bool { return r.node(id) == nil })
		want := cmp.Or(r.drawnReplicas[p.topic], r.replicas())
		if gone || d.Leader < 0 || len(d.Replicas) != want || len(d.ISR) != want {
			return fmt.Errorf("%s says that %s has leader %d, replicas %v and ISR %v", n.name(), p, d.Leader, d.Replicas, d.ISR)
		}
	}
	r.layout = m
	return nil
}

// scope is how much a check reads.
type scope bool

const (
	// whatIsNew leaves out what the last pass has read. Otherwise the cost of a run grows quadratically.
	whatIsNew scope = false
	// everything is for the end of a run, and for faults that damage old records.
	everything scope = true
)

func (n *node) dirIn(logDir string, p *partition) string { return filepath.Join(logDir, p.String()) }

// partitionDir returns the directory of a replica, in the first log directory unless another has it.
func (n *node) partitionDir(p *partition) string {
	for _, logDir := range n.logDirs[1:] {
		if _, err := n.disk.stored.Stat(n.dirIn(logDir, p)); err == nil {
			return n.dirIn(logDir, p)
		}
	}
	return n.dirIn(n.dir, p)
}

// segments returns the names of the segment files of a replica, oldest first.
func (n *node) segments(p *partition) (names []string, err error) {
	dir := n.partitionDir(p)
	entries, err := n.disk.stored.List(dir)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".log") {
			names = append(names, filepath.Join(dir, e.Name()))
		}
	}
	return names, err
}

// read returns what the disk holds of a replica, without the help of the broker.
func (n *node) read(p *partition) ([]byte, error) { return n.readFrom(p, 0) }

// readFrom is read without the batches that end below an offset.
func (n *node) readFrom(p *partition, offset int64) (log []byte, err error) {
	names, err := n.segments(p)
	for len(names) > 1 && offset > 0 && filepath.Base(names[1]) <= fmt.Sprintf("%020d.log", offset) {
		names = names[1:]
	}
	for _, name := range names {
		content, err := vfs.ReadFile(n.disk.stored, name, math.MaxInt32)
		if err != nil {
			return nil, err
		}
		log = append(log, content...)
	}
	for header, b := range wholeBatches(log) {
		if offset <= 0 || header.LastOffset() >= offset {
			break
		}
		log = log[len(b):]
	}
	return log, err
}

// checkNoLeftovers checks that no disk has a replica of a deleted topic, or one that has moved away.
func (r *run) checkNoLeftovers() error {
	m, err := r.admin.metadata(r.ctx, r.admin.anyNode())
	if err != nil {
		return err
	}
	for _, n := range r.nodes {
		var entries []fs.DirEntry
		for _, dir := range n.logDirs {
			more, err := n.disk.stored.List(dir)
			if err != nil {
				return err
			}
			entries = append(entries, more...)
		}
		for _, e := range entries {
			topic, number, _ := strings.Cut(e.Name(), "-")
			index, err := strconv.ParseInt(number, 10, 32)
			replicas := describe(m, &partition{topic: topic, index: int32(index)}).Replicas
			if err == nil && e.IsDir() && !slices.Contains(replicas, n.id) {
				return fmt.Errorf("%s still has %s", n.name(), e.Name())
			}
		}
	}
	return nil
}

// awaitStored waits until the replicas on the disks agree, and the disks hold no others.
func (r *run) awaitStored(s scope) {
	r.awaitAgreement("making the replicas agree", recoveryTime, s)
	r.await(ErrNotRepaired, "deleting old replicas", recoveryTime, r.checkNoLeftovers)
}
