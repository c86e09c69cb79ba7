package replication

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"gregor/compat/internal/long"
)

// TestChecksFindUnsyncedRecords shows that the power cut is real and that the checks notice its losses. Brokers that
// acknowledge from the page cache, as Kafka does by default, lose records.
func TestChecksFindUnsyncedRecords(t *testing.T) {
	t.Parallel()
	for _, software := range []string{gregor, "3.9.1"} {
		t.Run(software, func(t *testing.T) {
			var store metadataStore = quorum{}
			if software != gregor {
				long.Only(t)
				store = startZooKeeper(t, 4*time.Second)
			}
			c := startCluster(t, clusterConfig{software: software, store: store, disks: true,
				settings: []string{"log.flush.interval.messages=9223372036854775807",
					"replica.high.watermark.checkpoint.interval.ms=500"}})
			defer c.close()
			if !c.hasDisks() {
				t.Skip("a power cut needs disks of the test's own")
			}
			l := startLoad(c, pace())
			time.Sleep(time.Second) // for a checkpoint of the high watermarks, which the logs will then fall short of
			l.awaitProgress("")
			l.powerCut(nil)
			c.note("power cut")
			l.close()
			if z, ok := store.(*zooKeeper); ok {
				z.awaitNoBrokers(c)
			}
			c.start(software, c.nodes)
			c.awaitHealthy()
			var f final
			var ends map[partition]int64
			c.await("the ends of the logs", func(ctx context.Context) (err error) {
				f.starts, ends, err = c.stableOffsets(ctx, partitionsOf(plainTopic))
				return err
			})
			f.logs = c.consume(f.starts, ends)
			lost, acknowledged := 0, 0
			for p := range f.starts {
				lost, acknowledged = lost+len(missing(l.acknowledged[p], p, f.logs[p])), acknowledged+len(l.acknowledged[p])
			}
			c.note("%d of %d acknowledged records of %s are lost", lost, acknowledged, plainTopic)
			if lost == 0 || len(l.violations[ruleSynced]) == 0 {
				t.Errorf("the checks found %d lost records and %d unsynced partitions", lost, len(l.violations[ruleSynced]))
			}
		})
	}
}

// TestChecksFindViolations spoils a correct history in one way at a time.
func TestChecksFindViolations(t *testing.T) {
	plain, compacted, moving := partition{plainTopic, 0}, partition{compactedTopic, 0}, partition{movingTopic, 0}
	inTransaction := partition{transactionTopic, 0}
	records := func() []record { return []record{{0, "a", "w 0"}, {1, "b", "w 1"}, {2, "a", "w 2"}} }
	correct := func() (*history, *final) {
		h := newHistory()
		f := &final{starts: map[partition]int64{moving: 2}, committed: map[partition][]record{},
			logs: map[partition][]record{plain: records(), compacted: records()[1:], moving: records()[2:]}}
		for p := range f.logs {
			h.acknowledged[p], h.read[p] = records(), records()
		}
		h.logStarts[moving], h.transactions = bounds{1, 2}, []outcome{committed, aborted, inDoubt}
		for _, p := range partitionsOf(transactionTopic) {
			f.logs[p], h.read[p], f.committed[p], h.readCommitted[p] = records(), records(), records()[:1], records()[:1]
		}
		return h, f
	}
	for _, test := range []struct {
		name  string
		spoil func(*history, *final)
		want  []rule
	}{
		{"nothing", func(*history, *final) {}, nil},
		{"a lost tail", func(_ *history, f *final) { f.logs[plain] = records()[:2] }, []rule{ruleAcknowledged, ruleStable}},
		{"a replaced record", func(h *history, _ *final) { h.acknowledged[plain][1].value = "v 1" }, []rule{ruleAcknowledged}},
		{"a read that was taken back", func(h *history, _ *final) {
			h.read[plain] = append(records(), record{3, "a", "v 0"})
		}, []rule{ruleStable}},
		{"a skipped record", func(h *history, _ *final) { h.read[plain] = records()[1:] }, []rule{ruleComplete}},
		{"the newest of a key compacted away", func(_ *history, f *final) {
			f.logs[compacted] = records()[2:]
		}, []rule{ruleAcknowledged, ruleStable}},
		{"a duplicate", func(h *history, f *final) {
			f.logs[plain] = append(records(), record{3, "a", "w 2"})
			h.read[plain] = f.logs[plain]
		}, []rule{ruleOrder}},
		{"deleted records that are back", func(_ *history, f *final) {
			f.starts[moving], f.logs[moving] = 0, records()
		}, []rule{ruleLogStart}},
		{"half a transaction", func(h *history, f *final) {
			f.committed[inTransaction] = []record{records()[0], records()[2]}
			h.readCommitted[inTransaction] = f.committed[inTransaction]
		}, []rule{ruleTransaction}},
		{"an aborted transaction that is visible", func(h *history, _ *final) { h.transactions[0] = aborted }, []rule{ruleTransaction}},
		{"a lost transaction", func(h *history, _ *final) { h.transactions[2] = committed }, []rule{ruleTransaction}},
		{"an offset without its transaction", func(_ *history, f *final) { f.transactionOffset = 1 }, []rule{ruleTransaction}},
		{"two leaders", func(h *history, _ *final) { h.sawLeader(plain, 4, 1); h.sawLeader(plain, 4, 2) }, []rule{ruleOneLeader}},
	} {
		h, f := correct()
		test.spoil(h, f)
		h.check(*f)
		if got := slices.Sorted(maps.Keys(h.violations)); !slices.Equal(got, slices.Sorted(slices.Values(test.want))) {
			t.Errorf("%s: violations of %q, want %q", test.name, got, test.want)
		}
	}
}

func TestCompareFindsDifferences(t *testing.T) {
	a, b := storedBatch{data: []byte("a")}, storedBatch{data: []byte("b")}
	p := partition{plainTopic, 0}
	must(t, replica{a, b}.compare(replica{a, b}, p, 0))
	for _, other := range []replica{{a}, {a, a}, {a, b, b}} {
		if (replica{a, b}).compare(other, p, 0) == nil {
			t.Errorf("%v is taken for an equal replica", other)
		}
	}
}
