package simulation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/testkit/kafkatest"
)

// drawnTopic is a topic of a drawn run, with a writer for each partition and a consumer for each such workload.
type drawnTopic struct {
	topicDraw
	// identity tells it from earlier topics of the same name.
	identity  string
	allowed   *allowances
	consumers []*consumer
	// wantedPartitions is more than there are histories while a CreatePartitions has an unknown outcome.
	wantedPartitions int32

	writing     context.Context
	stopWriting context.CancelFunc
	writers     sync.WaitGroup

	mu  sync.Mutex
	all []*history
}

func (t *drawnTopic) histories() []*history {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.all)
}

// history returns that of a partition, or nil.
func (t *drawnTopic) history(index int32) *history {
	if all := t.histories(); index >= 0 && int(index) < len(all) {
		return all[index]
	}
	return nil
}

func (t *drawnTopic) stopClients() {
	t.stopWriting()
	t.writers.Wait()
	for _, c := range t.consumers {
		c.kill()
	}
}

func (r *run) histories() (all []*history) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.live {
		all = append(all, t.histories()...)
	}
	return all
}

// createDrawn creates a topic on a whole cluster, and starts its clients.
func (r *run) createDrawn(d topicDraw) {
	var settings []string
	for _, key := range slices.Sorted(maps.Keys(d.settings)) {
		settings = append(settings, key, d.settings[key])
	}
	target := d.settings[deliverTo]
	if target != "" {
		r.create(kafkatest.NewTopic(target, 2, int16(r.replicas())))
	}
	r.create(kafkatest.NewTopic(d.name, d.partitions, int16(d.replicas), settings...))
	r.created++
	t := &drawnTopic{
		topicDraw: d, identity: fmt.Sprint(d.name, r.created), allowed: newAllowances(r.watermarks, d.settings),
		wantedPartitions: d.partitions,
	}
	if slices.Contains(r.draw.faults, wrongClock) {
		t.allowed.clockError = clustertime.Tolerance
	}
	t.writing, t.stopWriting = context.WithCancel(r.ctx)
	r.startWriters(t)
	for _, kind := range consumerKinds() {
		if !r.draw.has(kind) || (kind == delays && target == "") {
			continue
		}
		c := r.newConsumer(t, kind)
		if kind == queue {
			r.configureQueue(c.name)
		}
		c.start()
		t.consumers = append(t.consumers, c)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.live = append(r.live, t)
}

// retire stops the clients of a topic that is about to be deleted.
func (r *run) retire(t *drawnTopic) {
	if r.awaitsElection(t.name) {
		r.expectIn(t.name, byLoss) // the metadata will no longer tell whether it has had one
	}
	t.stopClients()
	r.mu.Lock()
	r.live = slices.DeleteFunc(r.live, func(other *drawnTopic) bool { return other == t })
	r.mu.Unlock()
	r.deleted = append(r.deleted, t)
	r.journal.printf("delete %s", t.name)
}

// startWriters starts writing to the partitions that have no writer.
func (r *run) startWriters(t *drawnTopic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var lanes []*lane
	for i := int32(len(t.all)); i < t.wantedPartitions; i++ {
		h := &history{
			partition: &partition{topic: t.name, index: i, rush: make(chan struct{}, 1)},
			name:      fmt.Sprint(t.identity, "-", i), allowed: t.allowed,
			lastOfKey: map[string]int{}, byOffset: map[int64]*entry{}, ambiguous: map[string]bool{},
		}
		if r.draw.standard {
			h.sentBatches = map[uint32]bool{}
		}
		t.all = append(t.all, h)
		lanes = append(lanes, &lane{history: h, leader: -1})
	}
	width := 1
	if r.draw.has(wideTransactions) {
		width = max(width, len(lanes))
	}
	for some := range slices.Chunk(lanes, width) {
		w := r.newWriter(t, some)
		t.writers.Go(func() { w.write(t.writing) })
	}
}

// configureQueue has a share group begin at the log start, and try a record as often as it can.
func (r *run) configureQueue(group string) {
	req := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeGroupConfig, group,
		kafkatest.Set("share.auto.offset.reset", "earliest"), kafkatest.Set("share.delivery.count.limit", "10"))
	if r.draw.has(transactionalWriters) {
		req.Resources[0].Configs = append(req.Resources[0].Configs, kafkatest.Set("share.isolation.level", "read_committed"))
	}
	administer(r, "configuring "+group, req, alterCode)
}

func alterCode(resp *kmsg.IncrementalAlterConfigsResponse) int16 { return resp.Resources[0].ErrorCode }
