package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

func TestAdviceWithoutATrimCostsOnlyTheDamagedBatch(t *testing.T) {
	const batches = 10 // five in each segment
	for name, test := range map[string]struct {
		policy       string
		damaged, pos int
	}{
		"length":         {"delete", 3, 8},
		"leader epoch":   {"compact", 3, 14},
		"last length":    {"compact", 4, 8},
		"first length":   {"compact", 0, 11},
		"value":          {"compact", 2, 1000},
		"active segment": {"compact", 7, 1000},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			dir := t.TempDir()
			b := brokertest.Start(t, dir)
			client := b.Dial()
			client.CreateTopic("t", 1, "cleanup.policy", test.policy, "segment.bytes", "1048576",
				"min.compaction.lag.ms", "3600000")
			for i := range int64(batches) {
				record := kafkatest.NewRecord(fmt.Sprint(i), strings.Repeat("v", 200_000), kafkatest.NowMillis()+i)
				client.Produce("t", 0, kafkatest.Batch(t, batch.None, record))
			}
			b.Stop()
			path := filepath.Join(dir, "t-0", fmt.Sprintf("%020d.log", test.damaged/5*5))
			data, err := os.ReadFile(path)
			brokertest.Must(t, err)
			data[test.damaged%5*len(data)/5+test.pos] ^= 0x30 // a start would correct a single bit
			brokertest.Must(t, os.WriteFile(path, data, 0o644))

			start := func(want string) {
				t.Helper()
				b = brokertest.Start(t, dir)
				scrubNow(t, b, "a")
				waittest.For(t, func() bool { return strings.Contains(problems(b), want) })
				client := b.Dial()
				for offset := range int64(batches) {
					e, err := batch.ReadEntry(client.Fetch("t", 0, offset, 0).RecordBatches)
					if offset != int64(test.damaged) && (err != nil || e.BaseOffset != offset) {
						t.Fatalf("offset %d cannot be read (%v); the problems are %s", offset, err, problems(b))
					}
				}
			}
			named := fmt.Sprintf("offsets %d to %[1]d", test.damaged)
			start(named)
			cutOutAsAdvised(t, b)
			start(named + " are missing")
			choose(t, b, "missing_offsets", "accept")
			b.Stop()
			start("")
			if _, err := b.Partition("t", 0).Log.AbortedIn(0, batches); err != nil || strings.Contains(problems(b), "t-0") {
				t.Errorf("a read_committed consumer gets %v; the problems are %s", err, problems(b))
			}
		})
	}
}

// cutOutAsAdvised takes the steps in the order in which they are printed, and leaves the broker stopped.
func cutOutAsAdvised(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	advice := fmt.Sprint(brokertest.Part[*health.Checks](b).Problems())
	if strings.Contains(advice, "cut out the damage with gregor repair") {
		choose(t, b, "damaged_segment", "salvage")
		b.Stop()
		return
	}
	b.Stop()
	step := regexp.MustCompile(`(?:first (\d+) bytes to (\S+), )?shorten (\S+) to (\d+) bytes`)
	if !step.MatchString(advice) {
		t.Fatalf("the advice is %s", advice)
	}
	for _, m := range step.FindAllStringSubmatch(advice, -1) {
		segment, err := os.ReadFile(m[3])
		brokertest.Must(t, err)
		if m[1] != "" {
			skip, err := strconv.Atoi(m[1])
			brokertest.Must(t, err, os.WriteFile(m[2], segment[skip:], 0o644))
		}
		size, err := strconv.ParseInt(m[4], 10, 64)
		brokertest.Must(t, err, os.Truncate(m[3], size))
	}
}

// produceLarge writes batches of which five fill a segment of 1 MiB.
func produceLarge(t testing.TB, b *brokertest.Broker, batches int) {
	client := b.Dial()
	for range batches {
		record := kafkatest.NewRecord("k", strings.Repeat("v", 200_000), kafkatest.NowMillis())
		client.Produce("t", 0, kafkatest.Batch(t, batch.None, record))
	}
}

// damageAndCutOut damages the headers at some offsets of the first segment, and does what health says about that.
func damageAndCutOut(t testing.TB, b *brokertest.Broker, dir string, offsets ...int64) *brokertest.Broker {
	t.Helper()
	path := filepath.Join(dir, "t-0", "00000000000000000000.log")
	data, err := os.ReadFile(path)
	brokertest.Must(t, err)
	for _, offset := range offsets {
		s, err := b.Partition("t", 0).Log.Fetch(log.FetchRequest{
			Offset: offset, MaxBytes: 1, Limit: log.ToLogEnd, MinOne: true,
		})
		brokertest.Must(t, err)
		data[s.Pos+8] ^= 0x30
		s.Release()
	}
	b.Stop()
	brokertest.Must(t, os.WriteFile(path, data, 0o644))
	b = brokertest.Start(t, dir)
	scrubNow(t, b, "a")
	waittest.For(t, func() bool { return strings.Contains(problems(b), "damaged segment") })
	cutOutAsAdvised(t, b)
	return brokertest.Start(t, dir)
}

func TestAdviceCoversAllDamageOfASegment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1, "segment.bytes", "1048576")
		produceLarge(t, b, 6)
		l := damageAndCutOut(t, b, dir, 1, 3).Partition("t", 0).Log
		if got := l.Losses(); len(got) != 2 || got[0].From != 1 || got[0].To != 2 || got[1].From != 3 || got[1].To != 4 {
			t.Errorf("the log lacks %v", got)
		}
		brokertest.Must(t, l.CheckOffsets(0, 6))
	})
}

func TestAdviceForALostAbortMarkerServesNoAbortedRecord(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, client := brokertest.StartTxns(t, dir)
		client.CreateTopic("t", 1, "segment.bytes", "1048576", "segment.ms", "9000000000000")
		txn := client.InitTxn("txn", true)
		if txn.Write(12, "t", 0, "aborted") != 0 || txn.End(false) != 0 {
			t.Fatal("the transaction has failed")
		}
		waittest.Until(t, func() error { return waittest.Equal(b.Partition("t", 0).Log.LastStable(), 2) })
		produceLarge(t, b, 6)

		b = damageAndCutOut(t, b, dir, 1)
		item := awaitItem(t, b.Dial(), "missing_offsets")
		if failures := decide(t, b.Dial(), item, "accept"); len(failures) != 1 {
			t.Fatal("the loss of a marker was accepted without force")
		}
		l := b.Partition("t", 0).Log
		choose(t, b, "missing_offsets", "trim")
		waittest.For(t, func() bool { return l.LastStable() == 8 && !strings.Contains(problems(b), "t-0") })
	})
}

func TestAdviceForALogThatCannotBeOpened(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1, "segment.bytes", "1048576")
		produceLarge(t, b, 7)
		b.Stop()
		brokertest.Must(t, os.Remove(filepath.Join(dir, "gregor-manifest")),
			os.WriteFile(filepath.Join(dir, "t-0", "00000000000000000005.log"), make([]byte, 100), 0o644))

		b = brokertest.Start(t, dir)
		if !regexp.MustCompile(`offsets 5 to 6 .* gregor repair`).MatchString(problems(b)) {
			t.Fatalf("the problems are %s", problems(b))
		}
		choose(t, b, "missing_offsets", "salvage")
		b.Stop()
		b = brokertest.Start(t, dir)
		if len(b.Dial().Fetch("t", 0, 4, 0).RecordBatches) == 0 {
			t.Errorf("offset 4 cannot be read; the problems are %s", problems(b))
		}
	})
}

func TestAdviceForARestoredSegmentKeepsThoseSplitFromIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1, "segment.bytes", "1048576")
		produceLarge(t, b, 6)
		path := filepath.Join(dir, "t-0", "00000000000000000000.log")
		backup, err := os.ReadFile(path)
		brokertest.Must(t, err)
		damageAndCutOut(t, b, dir, 1, 3).Stop()
		brokertest.Must(t, os.WriteFile(path, backup, 0o644))

		// Offset 3 belongs to the segment that begins at 2, so no read finds it in the restored file.
		l := damageAndCutOut(t, brokertest.Start(t, dir), dir).Partition("t", 0).Log
		if got := l.Losses(); len(got) != 1 || got[0].From != 3 || got[0].To != 4 {
			t.Errorf("the log lacks %v", got)
		}
		brokertest.Must(t, l.CheckOffsets(0, 6))
	})
}

func TestSalvageOfEquallyDamagedReplicasPassesTheRestartGate(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3)
		c.CreateTopic("t", []int32{0, 1, 2}, "segment.bytes", "1048576")
		produceLarge(t, c.WaitForISR("t", 0, 0, 1, 2), 7)
		for id := range int32(3) {
			waittest.For(t, func() bool { return c.Brokers[id].Partition("t", 0).Log.HighWatermark() == 7 })
			f, err := os.OpenFile(filepath.Join(c.Dirs[id], "t-0", "00000000000000000000.log"), os.O_WRONLY, 0)
			brokertest.Must(t, err)
			_, err = f.WriteAt([]byte("damage"), 300_000)
			brokertest.Must(t, err, f.Close())
		}
		for _, b := range c.Running() {
			scrubNow(t, b, "a")
			choose(t, b, "damaged_segment", "salvage")
		}
		awaitGate := func() {
			client := c.Brokers[0].Dial()
			waittest.Until(t, func() error {
				verdict, err := put(client, protocol.CheckReplicated, problem.Scope{})
				return waittest.Equal(fmt.Sprint(verdict.Reasons, err), "[] <nil>")
			})
		}
		for id := range int32(3) {
			awaitGate()
			c.Brokers[id].Stop()
			c.Start(id)
		}
		client := c.Brokers[2].Dial()
		waittest.For(t, func() bool { return len(decide(t, client, awaitItem(t, client, "missing_offsets"), "accept")) == 0 })
		leader := c.WaitForISR("t", 0, 0, 1, 2).Dial()
		awaitGate()
		for _, offset := range []int64{0, 2, 3, 4, 5, 6} {
			waittest.Until(t, func() error {
				e, err := batch.ReadEntry(leader.Fetch("t", 0, offset, 0).RecordBatches)
				return waittest.Equal(fmt.Sprint(e.BaseOffset, err), fmt.Sprint(offset, nil))
			})
		}
	})
}
