package integration_test

import (
	"testing"

	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

// Groups, their offsets and transactional ids are the same after their topics were compacted and the broker came back:
// one that stopped, and one that was killed.
func TestCleanerInternalTopics(t *testing.T) {
	dir := t.TempDir()
	settings := []string{"offsets.topic.segment.bytes", "600", "transaction.state.log.segment.bytes", "600", "log.cleaner.min.cleanable.ratio", "0",
		"log.cleaner.backoff.ms", "5", "log.segment.delete.delay.ms", "0"}
	b, c := brokertest.StartTxns(t, dir, settings...)
	c.AutoCreate("a")
	p := c.InitTxn("t", false)
	for i := range int64(30) {
		for _, group := range []string{"plain", "other"} {
			if code := c.CommitOffset(group, "a", i); code != 0 {
				t.Fatalf("commit: error %d", code)
			}
		}
		if code := p.AddOffsets("atomic"); code != 0 {
			t.Fatalf("adding offsets: error %d", code)
		}
		if code := p.CommitTxnOffset(3, "atomic", "a", i); code != 0 {
			t.Fatalf("commit in a transaction: error %d", code)
		}
		if code := p.End(i%3 != 2); code != 0 { // the last is aborted
			t.Fatalf("end: error %d", code)
		}
	}
	s := awaitCleaner(b, c, func(s maintenance.CleanerStats) bool { return s.RecordsRemoved > 150 })
	if s.Failures != 0 {
		t.Errorf("counters %+v", s)
	}
	for round := range 2 {
		if round == 0 {
			b.Stop()
		} else {
			b.Kill()
		}
		b, c = brokertest.StartTxns(t, dir, settings...)
		for group, want := range map[string]int64{"plain": 29, "other": 29, "atomic": 28} {
			waittest.For(t, func() bool { return c.FetchOffset(group, "a").ErrorCode == 0 })
			if got := c.FetchOffset(group, "a"); got.Offset != want {
				t.Errorf("round %d: offset of group %s is %d, want %d", round, group, got.Offset, want)
			}
		}
		again := c.InitTxn("t", false)
		if again.Producer.ID != p.Producer.ID || again.Producer.Epoch <= p.Producer.Epoch {
			t.Errorf("round %d: the transactional id has %+v after %+v", round, again.Producer, p.Producer)
		}
		p = again
	}
}
