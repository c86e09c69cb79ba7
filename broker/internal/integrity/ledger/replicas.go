package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

const (
	replicasFile = "gregor-replicas.ledger"
	// numbersPath has a node for each broker, with the number of its latest change.
	numbersPath = "/gregor/ledger"
	// lost replaces the number of a change that the metadata lacks, so that no later number covers it.
	lost = math.MaxInt64
)

var errWentBack = errors.New("the metadata has gone back while this broker was running")

// Replicas numbers the changes of a broker's replicas. Each number is stored in the metadata after its change, and only
// then on the disk. Metadata that has a number therefore has all changes up to it. Unlike a leader epoch, the number
// cannot catch up after a restore, because only this broker raises it.
type Replicas struct {
	config Config
	file   *file[changes]
	path   string
	// restored says that the metadata lacked changes at the start, and justRestored that no earlier start knew that.
	restored, justRestored bool

	mu       sync.Mutex
	idle     map[string]bool // the logs that neither lead nor follow; only they can be deleted
	logs     *table[changes] // by the name of the directory, or the path of a configuration node
	stored   int64           // the number that the metadata is known to have
	next     int64           // the number of the changes that are being made
	wentBack bool
}

// changes has the numbers of a replica's latest changes.
type changes struct {
	LeaderEpoch int32 `json:"leader_epoch"`
	// Elected is the change that began LeaderEpoch.
	Elected int64 `json:"elected"`
	// Earlier covers the assignment to this broker, and the records before LeaderEpoch.
	Earlier int64 `json:"earlier"`
	// Shrunk is the last change in which this broker, as the leader, took a follower out of the ISR.
	Shrunk int64 `json:"shrunk,omitempty"`
	// KeepStart says that the leader may have deleted records of this log on the word of old metadata.
	KeepStart bool `json:"keep_start,omitempty"`
}

func (c changes) exists() bool { return c.Elected != 0 }

func (c changes) notedEpoch() int32 {
	if !c.exists() {
		return replica.NoEpoch
	}
	return c.LeaderEpoch
}

// misses reports whether a log has records of a change that was not noted, as when a kill came before the write.
func (c changes) misses(recordEpoch int32) bool { return !c.exists() || recordEpoch > c.LeaderEpoch }

func (c changes) latest() int64 { return max(c.Elected, c.Earlier, c.Shrunk) }

// neededFor returns the change that the metadata must have for a log whose last record is of the given leader epoch.
func (c changes) neededFor(recordEpoch int32) int64 {
	if recordEpoch >= c.LeaderEpoch {
		return max(c.Elected, c.Earlier)
	}
	return c.Earlier
}

func readReplicas(c Config) *Replicas {
	r := &Replicas{config: c, path: numbersPath + "/" + strconv.Itoa(int(c.NodeID))}
	r.logs, r.idle = new(table[changes]), map[string]bool{}
	if c.InCluster {
		r.file, r.logs = readFile[changes](c, replicasFile)
	}
	for name := range r.logs.all() {
		if !isConfigPath(name) {
			r.idle[name] = true
		}
	}
	return r
}

// readNumber returns less than the expected number only if that is not due to a lagging server.
func (r *Replicas) readNumber(ctx context.Context, expected int64) (number int64, version int32, err error) {
	if number, version, err = r.readNode(ctx); err != nil || number >= expected {
		return number, version, err
	}
	if err := metatree.Sync(ctx, r.config.Tree); err != nil {
		return 0, 0, err
	}
	return r.readNode(ctx)
}

// readNode returns 0 and the version -1 if the metadata has no number.
func (r *Replicas) readNode(ctx context.Context) (number int64, version int32, err error) {
	data, version, err := r.config.Tree.Get(ctx, r.path)
	if errors.Is(err, meta.ErrNoNode) {
		return 0, -1, nil
	}
	number, _ = strconv.ParseInt(string(data), 10, 64) // what is no number covers nothing
	return number, version, err
}

// findLost marks the changes that the metadata lacks. It runs before anything else uses r.
func (r *Replicas) findLost(ctx context.Context) (err error) {
	if !r.config.InCluster {
		return nil
	}
	var latest int64
	for _, c := range r.logs.all() {
		latest = max(latest, c.latest())
	}
	if r.stored, _, err = r.readNumber(ctx, latest); err != nil {
		return fmt.Errorf("reading %s: %w", r.path, err)
	}
	r.next = r.stored + 1
	r.restored = latest > r.stored
	if !r.restored {
		return nil
	}
	r.config.Manager.Catalog().SetMayLackTopics()
	for name, c := range r.logs.all() {
		for _, number := range []*int64{&c.Elected, &c.Earlier, &c.Shrunk} {
			if *number > r.stored && *number != lost {
				r.justRestored = true
				*number = lost
			}
		}
		r.logs.set(name, c)
	}
	return nil
}

func (r *Replicas) changesOf(id logdir.TopicPartition) changes {
	if !r.config.InCluster {
		return changes{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.logs.get(id.String())
}

// reviewed notes that the metadata has been brought in line with a log, which counts as a change.
func (r *Replicas) reviewed(id logdir.TopicPartition) {
	if !r.restored {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.logs.get(id.String()); c.latest() == lost {
		r.logs.set(id.String(), changes{LeaderEpoch: c.LeaderEpoch, Elected: r.next, Earlier: r.next, KeepStart: c.KeepStart})
		r.file.changed()
	}
}

func (r *Replicas) replicaChanged(p *replica.Partition) {
	l := p.Leadership()
	if p.Log == nil || !l.Active() {
		r.noteIdle(p)
		return
	}
	name, recordEpoch := p.ID().String(), logend.LastEpoch(p.Log)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.idle, name)
	c := r.logs.get(name)
	switch {
	case p.Log.EndOffset() == 0: // the replica may have been here before
		c = changes{Earlier: r.next}
	case !c.exists():
		c.Earlier = r.next
	case c.LeaderEpoch == l.Epoch:
		return
	default:
		c.Earlier = c.neededFor(recordEpoch)
	}
	c.LeaderEpoch, c.Elected = l.Epoch, r.next
	r.logs.set(name, c)
	r.file.changed()
}

func (r *Replicas) topicRemoved(t *replica.Topic, _ bool) {
	for _, p := range t.Partitions() {
		r.noteIdle(p)
	}
}

func (r *Replicas) noteIdle(p *replica.Partition) {
	name := p.ID().String()
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, noted := r.logs.lookUp(name); noted {
		r.idle[name] = true
	}
}

func (r *Replicas) isrShrunk(p *replica.Partition) {
	name := p.ID().String()
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.logs.get(name)
	c.Shrunk = r.next
	r.logs.set(name, c)
	r.file.changed()
}

func (r *Replicas) setKeepStart(id logdir.TopicPartition, keep bool) {
	name := id.String()
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.logs.get(name); c.KeepStart != keep {
		c.KeepStart = keep
		r.logs.set(name, c)
		r.file.changed()
	}
}

func isConfigPath(name string) bool { return strings.HasPrefix(name, "/") }

// settingsChanged takes over the result of Retention.snapshot.
func (r *Replicas) settingsChanged(changed, removed []string) {
	if !r.config.InCluster {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, path := range removed {
		r.logs.remove(path)
	}
	for _, path := range changed {
		r.logs.set(path, changes{Earlier: r.next})
	}
	if len(changed) > 0 {
		r.file.changed()
	}
}

// keepSettings forgets the configuration nodes that Retention does not have at the start.
func (r *Replicas) keepSettings(has func(path string) bool) {
	for name := range r.logs.all() {
		if isConfigPath(name) && !has(name) {
			r.logs.remove(name)
		}
	}
}

// takeLostSettings returns the configuration nodes whose last change the metadata lacks, and forgets those changes.
func (r *Replicas) takeLostSettings() map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	paths := map[string]bool{}
	for name, c := range r.logs.all() {
		if c.Earlier == lost && isConfigPath(name) {
			paths[name] = true
			r.logs.remove(name)
		}
	}
	return paths
}

func (r *Replicas) keepCurrent(ctx context.Context, dirs *logdir.Set) {
	r.file.keepCurrent(ctx, dirs, func() (update[changes], error) {
		if err := ctx.Err(); err != nil {
			return update[changes]{}, err // a stop does not wait for the metadata
		}
		logs, number := r.snapshot(dirs)
		return logs, r.storeNumber(ctx, number)
	})
}

// snapshot ends the current number, and returns it with the changes of the logs that still exist.
func (r *Replicas) snapshot(dirs *logdir.Set) (update[changes], int64) {
	r.mu.Lock()
	gone := slices.Collect(maps.Keys(r.idle))
	r.mu.Unlock()
	complete := dirs.Offline() == nil
	gone = slices.DeleteFunc(gone, func(name string) bool { return !complete || hasDirectory(dirs, name) })
	r.mu.Lock()
	defer r.mu.Unlock()
	number := r.next
	r.next++
	for _, name := range gone {
		if r.idle[name] && r.logs.get(name).Elected != number { // a new log may have come since the search
			r.logs.remove(name)
			delete(r.idle, name)
		}
	}
	return r.logs.takeUpdate(), number
}

func hasDirectory(dirs *logdir.Set, name string) bool {
	i := strings.LastIndexByte(name, '-')
	n, err := strconv.ParseInt(name[i+1:], 10, 32)
	if i < 0 || err != nil {
		return false
	}
	_, ok := dirs.Get(logdir.TopicPartition{Topic: name[:i], Partition: int32(n)})
	return ok
}

func (r *Replicas) storeNumber(ctx context.Context, number int64) error {
	version, err := r.checkNumber(ctx)
	if err != nil {
		return err
	}
	if version < 0 {
		if _, _, err := r.config.Tree.Get(ctx, meta.ClusterIDPath); err != nil {
			return err // a tree that was emptied gets no nodes
		}
		if err := metatree.Ensure(ctx, r.config.Tree, r.path, nil); err != nil {
			return err
		}
	}
	data := strconv.AppendInt(nil, number, 10)
	if err := r.config.Tree.Multi(ctx, meta.SetOp(r.path, data, max(version, 0))); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stored = number
	return nil
}

// checkNumber returns the version of the broker's node, or errWentBack.
func (r *Replicas) checkNumber(ctx context.Context) (version int32, err error) {
	r.mu.Lock()
	stored := r.stored
	r.mu.Unlock()
	number, version, err := r.readNumber(ctx, stored)
	if err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wentBack = number < stored
	if r.wentBack {
		r.file.changed() // its attempts notice when the right metadata is back
		return 0, errWentBack
	}
	return version, nil
}

// CheckCurrent returns an error if the metadata has gone back since the start.
func (r *Replicas) CheckCurrent(ctx context.Context) error {
	_, err := r.checkNumber(ctx)
	return err
}

// Known reports whether current metadata has the changes of a local log. If it does not assign such a log to this
// broker, somebody has moved the replica since.
func (r *Replicas) Known(id logdir.TopicPartition) bool { return r.changesOf(id).latest() != lost }

func (r *Replicas) problems() []problem.Problem {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.wentBack {
		return nil
	}
	return []problem.Problem{{
		Kind: problem.OldMetadata, Subject: problem.Broker(r.config.NodeID),
		Cause: fmt.Sprintf("the metadata has lost changes while broker %d was running, as after a restore from a backup",
			r.config.NodeID),
		Fix: "restart the broker, which then compares it with the logs",
	}}
}
