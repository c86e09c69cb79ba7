package automove

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

const gib = 1 << 30

// world is a cluster on a clock of its own. Its replicas copy nothing until finish is called.
type world struct {
	t     *testing.T
	now   time.Time
	log   bytes.Buffer
	tree  meta.Tree
	mover *Mover
	run   *run
	term  *fakeTerm

	conf       *config.Server
	members    []int32
	brokers    []Broker
	disks      map[int32]placement.Disk
	partitions []*Partition
	configs    map[string]map[string]string
	requests   Requests
	// writesLeft counts down to a write that is made, but ends the controller before it learns of that.
	writesLeft int
}

type fakeTerm struct{ *world }

// newWorld has the brokers 0 to n-1 in a cluster that began on the quorum.
func newWorld(t *testing.T, n int32, settings ...string) *world {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	check(t, err)
	t.Cleanup(func() { tree.Close() })
	w := &world{
		t: t, now: time.Now(), tree: tree, disks: map[int32]placement.Disk{}, configs: map[string]map[string]string{},
	}
	check(t, metatree.MarkIfNew(t.Context(), tree))
	w.set(settings...)
	for id := range n {
		w.start(id)
	}
	w.mover = &Mover{Config: Config{
		Active: func() Controller { return w.term }, Tree: tree, Metadata: w, Describe: w.describe,
		Members: func() []int32 { return w.members }, Settings: func() *config.Server { return w.conf },
		Logger: slog.New(slog.NewTextHandler(&w.log, nil)),
	}}
	w.elect()
	return w
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (w *world) set(settings ...string) {
	layer, err := config.Settings("test", append([]string{"gregor.cluster=a:1,b:1,c:1"}, settings...))
	check(w.t, err)
	w.conf, _, err = config.NewServer(layer)
	check(w.t, err)
}

func (w *world) elect() {
	w.term = &fakeTerm{w}
	w.run = w.mover.follow(w.run)
}

func (w *world) add(n int, replicas ...int32) {
	for range n {
		p := &Partition{Leader: replicas[0]}
		p.ID = placement.ID{Topic: "t", Partition: int32(len(w.partitions))}
		p.Replicas, p.ISR, p.Bytes = replicas, replicas, gib
		w.partitions = append(w.partitions, p)
	}
}

func (w *world) start(id int32) {
	w.members, w.brokers = with(w.members, id), append(w.brokers, Broker{ID: id, Fit: true})
	slices.SortFunc(w.brokers, func(a, b Broker) int { return int(a.ID - b.ID) })
}

func (w *world) stop(id int32) {
	w.brokers = where(w.brokers, func(b Broker) bool { return b.ID != id })
	for _, p := range w.partitions {
		if rest := without(p.ISR, id); len(rest) > 0 {
			p.ISR, p.Leader = rest, rest[0]
		} else {
			p.Leader = -1
		}
	}
}

// pass makes a step now, and then one every ten seconds for the given time.
func (w *world) pass(d time.Duration) {
	for end := w.now.Add(d); ; w.now = w.now.Add(10 * time.Second) {
		if w.run.tryStep(w.t.Context(), w.now) != nil {
			w.elect()
		}
		if !w.now.Before(end) {
			return
		}
	}
}

// finish lets the running brokers catch up, and completes the reassignments that wait for nothing else.
func (w *world) finish() {
	for _, p := range w.partitions {
		p.ISR = with(p.ISR, where(slices.Concat(p.Replicas, p.Removing), w.isLive)...)
		if p.moving() && len(without(p.Replicas, p.ISR...)) == 0 {
			p.ISR, p.Leader, p.Adding, p.Removing = p.Replicas, p.Replicas[0], nil, nil
		}
	}
}

// work lets time pass while moves finish at once.
func (w *world) work(d time.Duration) {
	for range d / (10 * time.Second) {
		w.finish()
		w.pass(10 * time.Second)
	}
}

func (w *world) isLive(id int32) bool {
	return slices.ContainsFunc(w.brokers, func(b Broker) bool { return b.ID == id })
}

func (w *world) order(o protocol.MoveOrder) { check(w.t, w.run.apply(w.t.Context(), o, slog.Attr{})) }

// reassign is the request of an operator.
func (w *world) reassign(n int, target ...int32) {
	p := w.partitions[n]
	w.requests.Add(without(slices.Concat(p.Replicas, p.Removing), p.Adding...), target)
	retarget(p, target)
}

func retarget(p *Partition, target []int32) {
	original := without(slices.Concat(p.Replicas, p.Removing), p.Adding...)
	p.Replicas, p.Adding, p.Removing = target, without(target, original...), without(original, target...)
	p.ISR = where(p.ISR, func(id int32) bool { return slices.Contains(target, id) || slices.Contains(original, id) })
}

func (w *world) Brokers() []Broker { return slices.Clone(w.brokers) }

func (w *world) Partitions() (all []Partition) {
	for _, p := range w.partitions {
		all = append(all, *p)
		all[len(all)-1].Bytes = 0
	}
	return all
}

func (w *world) TakeRequests() (r Requests) {
	r, w.requests = w.requests, r
	return r
}

func (w *world) Reassign(_ context.Context, changes []Change) []error {
	errs := make([]error, len(changes))
	for i, c := range changes {
		p := w.partitions[c.Partition]
		if p.Leader < 0 || p.moving() != c.Moving || !slices.Equal(p.Replicas, c.From) {
			w.t.Errorf("%v is not a change of %v", c, p)
		}
		retarget(p, c.To)
		errs[i] = w.written()
	}
	return errs
}

func (w *world) written() error {
	if w.writesLeft--; w.writesLeft == 0 {
		return errors.New("the session has ended")
	}
	return nil
}

func (w *world) Commit(ctx context.Context, ops ...meta.Op) error {
	return errors.Join(w.tree.Multi(ctx, ops...), w.written())
}

func (w *world) UpdateConfig(_ context.Context, path string, update func(map[string]string, controller.ConfigUpdate) error) error {
	store := func(keys map[string]string) error {
		if w.configs[path] = keys; len(keys) == 0 {
			delete(w.configs, path)
		}
		return w.written()
	}
	return update(maps.Clone(w.configs[path]), controller.ConfigUpdate{Store: store})
}

func (w *world) describe(_ context.Context, id int32, _ *kmsg.DescribeLogDirsRequest) (kmsg.Response, error) {
	topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: "t"}
	disk, given := w.disks[id]
	if !given {
		disk = placement.Disk{Total: 1000 * gib, Free: 1000 * gib}
	}
	for _, p := range w.partitions {
		size := p.Bytes
		if slices.Contains(p.Adding, id) && !slices.Contains(p.ISR, id) {
			size /= 4
		} else if !slices.Contains(p.ISR, id) {
			continue
		}
		disk.Free -= size
		topic.Partitions = append(topic.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: p.ID.Partition, Size: size})
	}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{
		{TotalBytes: disk.Total, UsableBytes: disk.Free, Topics: []kmsg.DescribeLogDirsResponseDirTopic{topic}},
	}}, nil
}

func (w *world) wantMoving(n int) {
	w.t.Helper()
	if got := len(where(w.partitions, (*Partition).moving)); got != n {
		w.t.Fatalf("%d partitions are moving, want %d; log:\n%s", got, n, &w.log)
	}
}

// wantReplicas checks how many replicas the brokers from 0 on have once the moves have finished.
func (w *world) wantReplicas(want ...int) {
	w.t.Helper()
	got := make([]int, len(want))
	for _, p := range w.partitions {
		for _, id := range p.Replicas {
			got[id]++
		}
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("replicas %v, want %v; log:\n%s", got, want, &w.log)
	}
}

func (w *world) wantContains(got any, want string) {
	w.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		w.t.Fatalf("%q is missing from:\n%v", want, got)
	}
}

// wantClean checks that no move and no throttle is left.
func (w *world) wantClean() {
	w.t.Helper()
	w.wantMoving(0)
	data, _, err := w.tree.Get(w.t.Context(), Path)
	if err != nil && !errors.Is(err, meta.ErrNoNode) || len(w.configs) > 0 || bytes.Contains(data, []byte("moves")) || bytes.Contains(data, []byte("rates")) {
		w.t.Fatalf("left over: %v, state %s, %v", w.configs, data, err)
	}
}
