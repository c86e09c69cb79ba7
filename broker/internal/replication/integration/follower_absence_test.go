package integration_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/producer"
)

// entry is a record of the model. A tombstone has no value.
type entry struct {
	offset     int64
	key, value string
}

// absences drives three brokers from a seed. It writes to the leader's log and runs the cleaners itself, with no delete
// retention, so every absence is longer than that. Only the timing of the fetchers is left to chance.
type absences struct {
	t       testing.TB
	rng     *rand.Rand
	cluster *brokertest.Cluster
	backups map[int32]string

	committed []entry
	open      map[int64][]entry // by producer id
	sequences map[int64]int32
	start     int64
}

func TestReplicasReadAlikeAfterAbsences(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 3, 1) {
		brokertest.Subtest(t, fmt.Sprint("seed ", seed), func(t testing.TB) {
			// Small responses make a copy take many rounds, during which the leader compacts. Without heartbeats and
			// preferred elections, the leader changes only when the test stops it.
			c := brokertest.StartCluster(t, 3, "replica.fetch.wait.max.ms", "20", "replica.fetch.max.bytes", "400",
				"replica.fetch.backoff.ms", "20", "gregor.broker.heartbeat.timeout.ms", "0",
				"auto.leader.rebalance.enable", "false")
			c.CreateTopic("a", []int32{0, 1, 2}, "cleanup.policy", "compact", "segment.bytes", "1024",
				"min.cleanable.dirty.ratio", "1")
			s := &absences{t: t, rng: rand.New(rand.NewPCG(seed, 1)), cluster: c, open: map[int64][]entry{},
				sequences: map[int64]int32{}, backups: map[int32]string{}}
			defer s.describeFailure()
			for range 2 {
				s.absence()
			}
		})
	}
}

// absence takes a broker away while transactions are open, and brings it back while the others compact.
func (s *absences) absence() {
	s.write(40)
	s.awaitReplicas()
	away := s.rng.Int32N(2) // broker 2 stays, so that a backup is often there to restore
	s.cluster.Brokers[away].Stop()
	s.backUpOrRestore(away)
	others := []int32{(away + 1) % 3, (away + 2) % 3}
	s.cluster.WaitForISR("a", 0, others...)
	for range 6 {
		s.write(18)
		s.awaitReplicas()
		s.clean()
		switch s.rng.IntN(14) {
		case 0: // retention
			l := s.leader()
			s.start += s.rng.Int64N(l.HighWatermark() - s.start)
			brokertest.Must(s.t, l.AdvanceStart(s.start))
		case 1: // another leader, which has compacted by itself
			id := s.cluster.Leader("a", 0).NodeID()
			s.cluster.Brokers[id].Stop()
			s.cluster.Start(id)
			s.cluster.WaitForISR("a", 0, others...)
		}
	}
	s.cluster.Launch(away, broker.Config{})
	for range 3 {
		s.write(8)
		s.clean()
	}
	s.cluster.WaitForISR("a", 0, 0, 1, 2)
	for _, id := range slices.Sorted(maps.Keys(s.open)) {
		s.endTransaction(id)
	}
	s.awaitReplicas()
	s.check()
}

// backUpOrRestore copies the directory of a stopped broker, or replaces it with an earlier copy.
func (s *absences) backUpOrRestore(id int32) {
	dir := s.cluster.Dirs[id]
	if backup, ok := s.backups[id]; ok {
		brokertest.Must(s.t, os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup)))
		return
	}
	s.backups[id] = s.t.TempDir()
	brokertest.Must(s.t, os.CopyFS(s.backups[id], os.DirFS(dir)))
}

func (s *absences) describeFailure() {
	if !s.t.Failed() {
		return
	}
	for _, b := range s.cluster.Running() {
		if p := b.Partition("a", 0); p != nil && p.Log != nil {
			s.t.Logf("broker %d: start %d, high watermark %d, end %d, %+v", b.NodeID(), p.Log.StartOffset(),
				p.Log.HighWatermark(), p.Log.EndOffset(), *p.Leadership())
		}
	}
}

func (s *absences) leader() *log.Log { return s.cluster.Leader("a", 0).Partition("a", 0).Log }

func (s *absences) epoch() int32 { return s.cluster.State("a", 0).LeaderEpoch }

// write appends n batches or markers. Keys fall out of use as the log grows, so that some end with a tombstone.
func (s *absences) write(n int) {
	for range n {
		id := s.rng.Int64N(5) // 0 to 2 are transactional
		if len(s.open[id]) > 0 && s.rng.IntN(3) == 0 {
			s.endTransaction(id)
			continue
		}
		l := s.leader()
		e := entry{offset: l.EndOffset(), key: fmt.Sprint("key", l.EndOffset()/6+s.rng.Int64N(10))}
		var value []byte
		if s.rng.IntN(2) > 0 {
			e.value = fmt.Sprint("value", e.offset)
			value = []byte(e.value)
		}
		var o batch.Options
		if id < 3 {
			o.Transactional, o.Producer = true, &batch.Producer{ID: id, Sequence: s.sequences[id]}
			s.sequences[id]++
			s.open[id] = append(s.open[id], e)
		} else {
			s.committed = append(s.committed, e)
		}
		var w batch.Builder
		w.Reset(o)
		w.Append(kafkatest.NowMillis(), []byte(e.key), value)
		b, err := w.Finish(nil)
		brokertest.Must(s.t, err)
		h, err := batch.ReadHeader(b)
		brokertest.Must(s.t, err)
		_, err = l.Append(b, h, log.AppendOptions{LeaderEpoch: s.epoch()})
		brokertest.Must(s.t, err)
	}
}

func (s *absences) endTransaction(id int64) {
	commit := s.rng.IntN(2) == 0
	_, err := s.leader().AppendMarker(producer.Marker{ProducerID: id, Commit: commit}, s.epoch())
	brokertest.Must(s.t, err)
	if commit {
		s.committed = append(s.committed, s.open[id]...)
	}
	delete(s.open, id)
}

// clean compacts the log of each running broker once or twice.
func (s *absences) clean() {
	for _, b := range s.cluster.Running() {
		for range 1 + s.rng.IntN(2) {
			p := b.Partition("a", 0)
			if p == nil || p.Log == nil {
				continue
			}
			_, err := p.Log.Clean(s.t.Context(), log.CleanOptions{Bound: p.Log.RecoveryPoint(),
				Index: compact.Limits{Bytes: 24 * (15 + s.rng.Int64N(30)), Load: 0.9}})
			if !errors.Is(err, log.ErrCleanAgain) {
				brokertest.Must(s.t, err)
			}
		}
	}
}

func (s *absences) awaitReplicas() {
	end := s.leader().EndOffset()
	for _, b := range s.cluster.Running() {
		waittest.Until(s.t, func() error { return waittest.Equal(b.Partition("a", 0).Log.HighWatermark(), end) })
	}
}

// check compares what a read_committed consumer would get from each replica with the model, and the replicas' epochs
// with each other.
func (s *absences) check() {
	slices.SortFunc(s.committed, func(a, b entry) int { return int(a.offset - b.offset) })
	want, leader := lastValues(s.committed, s.start), s.leader()
	for _, b := range s.cluster.Running() {
		l := b.Partition("a", 0).Log
		if open := slices.IndexFunc(l.Producers(), func(e log.ProducerInfo) bool { return e.TxnFirstOffset >= 0 }); open >= 0 {
			s.t.Errorf("broker %d has an open transaction: %+v", b.NodeID(), l.Producers()[open])
		}
		if got := lastValues(s.readCommitted(l), s.start); !maps.Equal(got, want) {
			s.t.Fatalf("broker %d has\n%v, want\n%v", b.NodeID(), got, want)
		}
		for epoch := range s.epoch() {
			_, got, _ := l.EpochEnd(epoch)
			if _, want, _ := leader.EpochEnd(epoch); max(got, s.start) != max(want, s.start) {
				s.t.Errorf("epoch %d ends at %d on broker %d and at %d on the leader", epoch, got, b.NodeID(), want)
			}
		}
	}
}

func lastValues(entries []entry, start int64) map[string]string {
	values := map[string]string{}
	for _, e := range entries {
		switch {
		case e.offset < start:
		case e.value == "":
			delete(values, e.key)
		default:
			values[e.key] = e.value
		}
	}
	return values
}

func (s *absences) readCommitted(l *log.Log) (entries []entry) {
	aborted, err := l.AbortedIn(s.start, l.EndOffset())
	brokertest.Must(s.t, err)
	for offset := s.start; offset < l.EndOffset(); {
		slice, err := l.Fetch(log.FetchRequest{Offset: offset, Limit: log.ToLogEnd, MinOne: true})
		brokertest.Must(s.t, err)
		b := make([]byte, slice.FirstBatch)
		_, err = slice.File.ReadAt(b, slice.Pos)
		slice.Release()
		h, headerErr := batch.ReadHeader(b)
		var r batch.Reader
		brokertest.Must(s.t, err, headerErr, r.Reset(b, 0))
		skip := h.Control() || slices.ContainsFunc(aborted, func(a log.AbortedTxn) bool {
			return a.ProducerID == h.ProducerID && a.FirstOffset <= h.BaseOffset && h.BaseOffset <= a.LastOffset
		})
		for rec := new(batch.Record); !skip && r.Next(rec); {
			entries = append(entries, entry{rec.Offset, string(rec.Key), string(rec.Value)})
		}
		r.Release()
		offset = h.LastOffset() + 1
	}
	return entries
}
