package responsetest

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"gregor/log/batch"
)

// These bound the memory for a partition.
const (
	maxSteps   = 256
	maxBatches = 4096
	maxKeys    = 1024
	maxPending = 64
)

const (
	none          = -1
	readCommitted = 1
)

// partition is what clients have been told about a partition.
type partition struct {
	name string
	// compacted is also set if the policy is unknown.
	compacted bool
	shownAt   time.Time // when Metadata first had it

	acknowledged rising    // the end of the writes with acks=all
	ends         [2]rising // by isolation level
	epoch        rising    // the leader epoch in Metadata
	leader       int32     // of the latest epoch
	// leaderAnswers has, for each error code and for 0, when the last fetch was sent that a leader answered with it.
	leaderAnswers map[int16]time.Time
	// transactional is set once a client has sent a transactional batch, which may hold back the stable end.
	transactional bool
	trimmed       bool // ListOffsets has given a start above 0

	batches  []knownBatch // below the high watermark, by offset
	keys     map[string]*lastWrite
	verdicts []verdict
	absences []absence
	nodes    map[int32]*replica
	commits  map[string]*commits // by group
}

func newPartition(topic string, index int32, compacted bool) *partition {
	return &partition{
		name: fmt.Sprint(topic, "-", index), compacted: compacted, leader: none, leaderAnswers: map[int16]time.Time{},
		keys: map[string]*lastWrite{}, nodes: map[int32]*replica{}, commits: map[string]*commits{},
	}
}

func (p *partition) String() string { return p.name }

// replica is what one node has told about a partition.
type replica struct {
	// batchEpoch is the latest leader epoch in a batch that it has served, and servedAt the first time it did.
	batchEpoch int32
	servedAt   time.Time
	// refusingSince is when it began to answer NOT_LEADER, and namedAt when Metadata last called it the leader.
	refusingSince, namedAt time.Time
	// hasShortISR says that this Metadata has shown fewer than min.insync.replicas in the ISR.
	hasShortISR bool
}

func (p *partition) on(node int32) *replica {
	if p.nodes[node] == nil {
		p.nodes[node] = &replica{batchEpoch: none}
	}
	return p.nodes[node]
}

// rising is a number that only grows, with the ticks at which it did.
type rising []step

type step struct {
	at    tick
	value int64
}

func (r *rising) raise(now tick, value int64) {
	if value > r.before(now+1) {
		*r = appendBounded(*r, step{now, value}, maxSteps)
	}
}

// before returns the value that was known before a tick, or none.
func (r rising) before(at tick) int64 {
	for _, s := range slices.Backward(r) {
		if s.at < at {
			return s.value
		}
	}
	return none
}

// appendBounded drops the first element if the list is full.
func appendBounded[T any](list []T, element T, limit int) []T {
	if len(list) >= limit {
		list = list[1:]
	}
	return append(list, element)
}

// knownBatch is a batch that was fetched, or acknowledged with acks=all.
type knownBatch struct {
	batch.Header
	outcome outcome // if it is a marker
	known   tick
	// fetched is 0 if it was only acknowledged. Its leader epoch and its timestamps are not known then.
	fetched tick
}

func (b *knownBatch) hasRecords() bool { return b.Count > 0 && !b.Control() }

// find returns the index of the first known batch that reaches an offset.
func (p *partition) find(offset int64) int {
	return sort.Search(len(p.batches), func(i int) bool { return p.batches[i].LastOffset() >= offset })
}

// learn adds a batch, or completes what is known of it.
func (p *partition) learn(b knownBatch) {
	i := p.find(b.BaseOffset)
	if i == len(p.batches) || p.batches[i].BaseOffset > b.LastOffset() {
		p.batches = slices.Insert(p.batches, i, b)
		p.batches = p.batches[max(0, len(p.batches)-maxBatches):]
		return
	}
	if old := &p.batches[i]; old.fetched == 0 && old.BaseOffset == b.BaseOffset {
		b.known = old.known
		*old = b
	}
}

// absence is a response that is true only if retention has deleted an offset. Only a later response can refute it.
type absence struct {
	offset  int64
	epoch   int64
	told    tick
	rule    Rule
	example string
}

// noteAbsence remembers that a response is a breach of rule if offset is still in the log.
func (c *Checker) noteAbsence(x *exchange, p *partition, offset int64, rule Rule, example string) {
	// A leader that is cut off goes on with retention under its old epoch, and may get ahead of its successor.
	a := absence{offset: offset, epoch: p.epoch.before(x.horizon.tick), told: c.now, rule: rule, example: example}
	p.absences = appendBounded(p.absences, a, maxPending)
}

// settleAbsences takes the log start that the leader of an epoch has reported. The leader of another epoch proves
// nothing, because it may have deleted less than its predecessor.
func (c *Checker) settleAbsences(x *exchange, p *partition, epoch int32, start int64) {
	p.absences = slices.DeleteFunc(p.absences, func(a absence) bool {
		if a.told > x.horizon.tick || a.epoch != int64(epoch) {
			return a.epoch < int64(epoch)
		}
		if start <= a.offset {
			c.breach(a.rule, fmt.Sprintf("%s, but later the log starts at %d on node %d, the leader of epoch %d",
				a.example, start, x.conn.node, epoch))
		}
		return true
	})
}
