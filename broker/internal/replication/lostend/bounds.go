package lostend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/log"
)

const (
	// boundsNode has a child TOPIC_ID-PARTITION with the limits of each partition that has needed them.
	boundsNode = "/gregor/bounds"
	// reserveTime is for how long a ceiling lasts at the present rate. It is raised when half of that has passed.
	reserveTime = time.Minute
	// opsPerWrite keeps a transaction well below ZooKeeper's limit of 1 MiB.
	opsPerWrite = 500
)

// limits is what the metadata knows of a log, for a replica that has missed the newest part of its history.
type limits struct {
	Topic string `json:"topic"`
	// Start is the log start after the last trim that a replica has missed, and StartEpoch the leader epoch of that.
	Start      int64 `json:"start,omitempty"`
	StartEpoch int32 `json:"start_epoch,omitempty"`
	// Ceiling is an offset that the log has not reached.
	Ceiling int64 `json:"ceiling,omitempty"`
}

// startOf returns where the stored trim lets l start. It spares the records of later epochs, because a leader that
// does not skip offsets, such as Apache Kafka or release 0.7, may have written them below the trim.
func (b limits) startOf(l *log.Log) int64 {
	if _, end, ok := l.EpochEnd(b.StartEpoch); ok && end < l.EndOffset() {
		return min(b.Start, end)
	}
	return b.Start
}

// raise asks for limits that are at least as high as to.
type raise struct {
	partition *replica.Partition
	to        limits
	// enough is a ceiling that is not worth a write to replace.
	enough int64
	result limits
}

// leader is a partition that this broker leads. bounds.mu guards its fields.
type leader struct {
	bounds    *bounds
	partition *replica.Partition
	// end is the log end at the time seen, from which the rate follows.
	end  int64
	seen time.Time
	// trim is the start that is to be stored, and storedStart the one that is.
	trim        limits
	storedStart int64
	// watched is the log end at which the ceiling is due again.
	watched int64
}

// Wake implements log.Waiter.
func (l *leader) Wake() {
	l.bounds.mu.Lock()
	defer l.bounds.mu.Unlock()
	l.bounds.due[l] = true
	l.bounds.wake.Wake()
}

// bounds keeps the limits of the partitions that this broker leads. No write of a producer waits for it.
type bounds struct {
	config Config
	wake   log.Signal

	mu      sync.Mutex
	leaders map[*replica.Partition]*leader
	due     map[*leader]bool
}

func newBounds(c Config) *bounds {
	return &bounds{
		config: c, wake: make(log.Signal, 1), leaders: map[*replica.Partition]*leader{}, due: map[*leader]bool{},
	}
}

func (b *bounds) observer() replica.Observer {
	all := func(t *replica.Topic) {
		for _, p := range t.Partitions() {
			b.follow(p, p.Leadership().IsLeader)
		}
	}
	return replica.Observer{
		TopicAdded:        func(t *replica.Topic, _ bool) { all(t) },
		ConfigChanged:     all,
		LeadershipChanged: func(p *replica.Partition) { b.follow(p, p.Leadership().IsLeader) },
		TopicRemoved: func(t *replica.Topic, _ bool) {
			for _, p := range t.Partitions() {
				b.follow(p, false)
			}
		},
	}
}

// follow begins or ends the watch of a log. A small log needs no ceiling, because every gap is wider than it.
func (b *bounds) follow(p *replica.Partition, leads bool) {
	leads = leads && p.Log != nil && skipsOffsets(p.Topic) && p.Topic.ID != [16]byte{}
	b.mu.Lock()
	l, known := b.leaders[p]
	switch {
	case leads && !known:
		l = &leader{bounds: b, partition: p, end: p.Log.EndOffset(), seen: time.Now(), watched: minReserve / 2}
		b.leaders[p] = l
	case !leads && known:
		delete(b.leaders, p)
	}
	b.mu.Unlock()
	switch {
	case leads && !known:
		l.watch(minReserve / 2)
	case !leads && known:
		p.Log.Unwatch(l)
	}
}

func (l *leader) watch(offset int64) {
	// Watch is also true for a log that is offline or closed, which does not grow.
	if l.partition.Log.Watch(l, offset, log.ToLogEnd) && l.partition.Log.EndOffset() >= offset {
		l.Wake()
	}
}

func (b *bounds) keepStart(p *replica.Partition, start int64) bool {
	epoch := p.LeaderEpoch()
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.leaders[p]
	switch {
	case p.Topic.ID == [16]byte{} || start <= 0:
		return true
	case l == nil:
		return !skipsOffsets(p.Topic) // otherwise the leadership is just beginning or has ended
	case start <= l.storedStart:
		return true
	case start > l.trim.Start:
		l.trim = limits{Start: start, StartEpoch: epoch}
		b.due[l] = true
		b.wake.Wake()
	}
	return false
}

func (b *bounds) run(ctx context.Context) {
	job := b.config.Jobs.Job(jobs.Spec{
		Symptom: "the metadata cannot be told of trims and of the ends of logs, which an unclean election would need",
		Fix:     jobs.FixMetadata,
		Quiet:   jobs.ClusterGrace,
	})
	job.Run(ctx, jobs.Schedule{Wake: b.wake}, b.update)
}

// update stores what is due. After a failure, it is all due again.
func (b *bounds) update(ctx context.Context) error {
	due, raises := b.takeDue()
	err := b.store(ctx, raises)
	b.mu.Lock()
	if err != nil {
		for _, l := range due {
			b.due[l] = true
		}
		b.mu.Unlock()
		return err
	}
	watched := make([]int64, len(due))
	for i, l := range due {
		r := raises[i]
		l.storedStart = max(l.storedStart, r.result.Start)
		if r.to.Ceiling > 0 {
			l.watched = r.result.Ceiling - (r.to.Ceiling - r.enough)
		}
		watched[i] = l.watched
	}
	b.mu.Unlock()
	for i, l := range due {
		l.watch(watched[i])
	}
	return nil
}

// takeDue returns the leaders that were woken, with a raise for each. Most are empty, since any change of a role or of
// a log start wakes them too.
func (b *bounds) takeDue() (due []*leader, raises []raise) {
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	for l := range b.due {
		p := l.partition
		if b.leaders[p] != l {
			continue
		}
		r := raise{partition: p}
		if l.trim.Start > l.storedStart {
			r.to = l.trim
		}
		switch end := p.Log.EndOffset(); {
		case end < l.watched:
		case !p.Leadership().Replicated() && !isUnsynced(p.Topic): // its own disk knows where it has ended
			l.watched = end + minReserve/2
		default:
			rate := float64(end-l.end) / max(now.Sub(l.seen), time.Second).Seconds()
			reserve := min(max(int64(rate*reserveTime.Seconds()), minReserve), maxReserve)
			r.to.Ceiling, r.enough = end+reserve, end+reserve/2+1
			if now.Sub(l.seen) >= time.Second {
				l.end, l.seen = end, now
			}
		}
		due, raises = append(due, l), append(raises, r)
	}
	clear(b.due)
	return due, raises
}

func boundsPath(p *replica.Partition) string {
	return fmt.Sprintf("%s/%s-%d", boundsNode, controller.FormatID(p.Topic.ID), p.Index)
}

// absent is the version of limits that are not stored.
const absent = -2

// read takes a node that it cannot decode for empty, so that the next write replaces it.
func (b *bounds) read(ctx context.Context, p *replica.Partition) (stored limits, version int32, err error) {
	data, version, err := b.config.Tree.Get(ctx, boundsPath(p))
	if errors.Is(err, meta.ErrNoNode) {
		return limits{}, absent, nil
	}
	if err != nil || json.Unmarshal(data, &stored) != nil {
		return limits{}, version, err
	}
	return stored, version, nil
}

// store carries out raises, and sets their results. Limits never fall, so a deposed leader's write does no harm.
func (b *bounds) store(ctx context.Context, raises []raise) error {
	ops := make([]*meta.Op, len(raises))
	err := controller.InParallel(len(raises), func(i int) error {
		r := &raises[i]
		if r.to == (limits{}) || r.partition.Topic.ID == [16]byte{} {
			return nil
		}
		stored, version, err := b.read(ctx, r.partition)
		if err != nil {
			return err
		}
		r.result = r.applyTo(stored)
		if r.result == stored {
			return nil
		}
		r.result.Topic = r.partition.Topic.Name
		data, err := json.Marshal(r.result)
		ops[i] = new(meta.SetOp(boundsPath(r.partition), data, version))
		if version == absent {
			ops[i] = new(meta.CreateOp(boundsPath(r.partition), data, meta.Persistent))
		}
		return err
	})
	if err != nil {
		return err
	}
	return writeBelow(ctx, b.config.Tree, boundsNode, ops)
}

func (r *raise) applyTo(stored limits) limits {
	if r.to.Start > stored.Start {
		stored.Start, stored.StartEpoch = r.to.Start, r.to.StartEpoch
	}
	if r.enough == 0 || stored.Ceiling < r.enough {
		stored.Ceiling = max(stored.Ceiling, r.to.Ceiling)
	}
	return stored
}

// writeBelow carries out those of the ops that are not nil, on the children of parent.
func writeBelow(ctx context.Context, tree meta.Tree, parent string, optional []*meta.Op) error {
	var ops []meta.Op
	for _, op := range optional {
		if op != nil {
			ops = append(ops, *op)
		}
	}
	if len(ops) == 0 {
		return nil
	}
	if err := metatree.Ensure(ctx, tree, parent, nil); err != nil {
		return err
	}
	for chunk := range slices.Chunk(ops, opsPerWrite) {
		if err := tree.Multi(ctx, chunk...); err != nil {
			return err
		}
	}
	return nil
}

// PruneBounds deletes the limits of the topics that are gone. One broker of the cluster calls it now and then.
func PruneBounds(ctx context.Context, tree meta.Tree, catalog *replica.Catalog) error {
	names, err := tree.Children(ctx, boundsNode)
	if errors.Is(err, meta.ErrNoNode) {
		return nil
	}
	var ops []*meta.Op
	for _, name := range names {
		id, invalid := controller.ParseID(name[:max(strings.LastIndexByte(name, '-'), 0)])
		if invalid != nil || catalog.ByID(id) != nil {
			continue
		}
		// A catalog can be incomplete. A tree that has the limits of a topic also has its creation.
		gone, err := isGone(ctx, tree, boundsNode+"/"+name, id)
		if err != nil {
			return err
		}
		if gone {
			ops = append(ops, new(meta.DeleteOp(boundsNode+"/"+name, meta.AnyVersion)))
		}
	}
	return errors.Join(err, writeBelow(ctx, tree, boundsNode, ops))
}

func isGone(ctx context.Context, tree meta.Tree, node string, id [16]byte) (bool, error) {
	data, _, err := tree.Get(ctx, node)
	var stored limits
	if err != nil || json.Unmarshal(data, &stored) != nil || stored.Topic == "" {
		return false, err
	}
	data, _, err = tree.Get(ctx, meta.TopicPath(stored.Topic))
	if errors.Is(err, meta.ErrNoNode) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	topic, err := meta.DecodeTopic(data)
	return err == nil && topic.ID != id, nil
}
