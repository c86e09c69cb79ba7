package integration_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/lossview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/skipped"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const (
	events   = "events"
	unsynced = "9223372036854775807" // a value of flush.messages
)

// lossCluster has a topic on some of the nodes 1 to 3. Node 0 stays up, and has the groups.
type lossCluster struct{ *brokertest.Cluster }

func startLossCluster(t testing.TB, replicas []int32, config ...string) lossCluster {
	c := lossCluster{brokertest.NewCluster(t, 4, "min.insync.replicas", "1").OnZooKeeper()}
	for id := range int32(4) {
		c.Start(id)
	}
	c.CreateTopic("__consumer_offsets", []int32{0}, "cleanup.policy", "compact")
	c.CreateTopic(events, replicas, config...)
	c.WaitForISR(events, 0, replicas...)
	return c
}

// write returns the offset of a new record.
func (c lossCluster) write(value string) int64 { return writeEvent(c.Leader(events, 0), value) }

func writeEvent(b *brokertest.Broker, value string) int64 {
	b.T.Helper()
	r := b.Dial().Produce(events, 0, kafkatest.Batch(b.T, batch.None, kafkatest.NewRecord("", value, kafkatest.NowMillis())))
	kafkatest.WantCode(b.T, "producing "+value, r.ErrorCode, nil)
	return r.BaseOffset
}

func commitEvents(b *brokertest.Broker, offset int64) {
	client := b.Dial()
	client.FindCoordinator("readers")
	waittest.For(b.T, func() bool { return client.CommitOffset("readers", events, offset) == 0 })
}

// replaceLeader kills the only member of the ISR, and elects a replica that is down.
func (c lossCluster) replaceLeader(old, next int32) *brokertest.Broker {
	c.Brokers[old].Kill()
	c.Start(next)
	return c.electUncleanly(next)
}

func (c lossCluster) electUncleanly(next int32) *brokertest.Broker {
	r := kmsg.NewPtrElectLeadersRequest()
	r.ElectionType, r.Topics = 1, []kmsg.ElectLeadersRequestTopic{{Topic: events, Partitions: []int32{0}}}
	waittest.For(c.T, func() bool {
		kafkatest.Do[*kmsg.ElectLeadersResponse](c.Controller().Dial(), 2, r)
		return c.State(events, 0).Leader == next
	})
	return c.WaitForISR(events, 0, next)
}

// wantEvents compares what a reader gets from an offset on.
func wantEvents(b *brokertest.Broker, from int64, want ...string) {
	b.T.Helper()
	var got []string
	client, l := b.Dial(), b.Partition(events, 0).Log
	end := l.EndOffset()
	// After a crash, a leader withholds its records until it has synced them.
	waittest.Until(b.T, func() error { return waittest.Equal(l.HighWatermark(), end) })
	for from < end {
		r := client.Fetch(events, 0, from, 0)
		kafkatest.WantCode(b.T, fmt.Sprint("fetching offset ", from), r.ErrorCode, nil)
		if len(r.RecordBatches) == 0 {
			b.T.Fatalf("offset %d cannot be read; the high watermark is %d", from, r.HighWatermark)
		}
		got = append(got, kafkatest.Values(b.T, r.RecordBatches, from)...)
		from = offsetAfter(r.RecordBatches, from)
	}
	if !slices.Equal(got, want) {
		b.T.Errorf("a reader gets %q, want %q", got, want)
	}
}

// offsetAfter returns where a reader goes on that has fetched batches from an offset.
func offsetAfter(batches []byte, from int64) int64 {
	for {
		e, err := batch.ReadEntry(batches)
		if err != nil || e.Size > len(batches) {
			return from
		}
		from, batches = e.LastOffset+1, batches[e.Size:]
	}
}

// lossReport returns what health says of lost records.
func lossReport(controller *brokertest.Broker) (text string) {
	view := brokertest.Part[*lossview.View](controller)
	brokertest.Must(controller.T, view.Review(controller.T.Context()))
	for _, p := range view.Problems() {
		text += p.String() + "\n"
	}
	return text
}

func wantLossReport(controller *brokertest.Broker, texts ...string) {
	controller.T.Helper()
	report := lossReport(controller)
	if len(texts) == 0 && report != "" {
		controller.T.Errorf("a loss is reported: %s", report)
	}
	for _, text := range texts {
		if !strings.Contains(report, text) {
			controller.T.Errorf("the report lacks %q: %s", text, report)
		}
	}
}

func TestGroupGetsNewRecordsAfterAnUncleanElection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2})
		c.write("kept")
		c.Brokers[2].Stop()
		c.WaitForISR(events, 0, 1)
		c.write("lost")
		commitEvents(c.Brokers[0], 2)
		leader := c.replaceLeader(1, 2)
		c.write("new")
		wantEvents(leader, 2, "new")
		wantEvents(leader, 0, "kept", "new")

		wantLossReport(c.Controller(), "events-0", "from offset 1 on in an unclean election", `group "readers"`)
		caller := brokertest.Part[*relay.Registry](leader).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
		ofTopic, err := topicview.Explain(t.Context(), caller, protocol.Subject{Name: events})
		brokertest.Must(t, err)
		ofGroup, err := groupexplain.Explain(t.Context(), caller, "readers")
		brokertest.Must(t, err)
		for _, summary := range [][]string{ofTopic.Summary, ofGroup.Summary} {
			if strings.Count(fmt.Sprint(summary), "may have lost records from offset 1 on") != 1 {
				t.Errorf("the explanation does not tell of the loss once: %q", summary)
			}
		}
		choose(t, c.Controller(), problem.RecordsLost.Name, "accept")
		wantLossReport(c.Controller())

		c.Start(1)
		c.WaitForISR(events, 0, 1, 2)
		c.Brokers[2].Stop()
		wantEvents(c.WaitForISR(events, 0, 1), 0, "kept", "new")
		wantLossReport(c.Controller())
	})
}

func TestSecondUncleanLeaderPassesTheOffsetsOfTheFirst(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2, 3})
		c.Brokers[2].Stop()
		c.Brokers[3].Stop()
		c.WaitForISR(events, 0, 1)
		c.replaceLeader(1, 2)
		first := c.write("of the first")
		c.replaceLeader(2, 3)
		if second := c.write("of the second"); second <= first {
			t.Errorf("the second leader continues at offset %d, and the first has used %d", second, first)
		}
	})
}

func TestReplicaThatIsFarBehindPassesAllOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2})
		c.Brokers[2].Stop()
		leader := c.WaitForISR(events, 0, 1)
		many := kafkatest.Batch(t, batch.None, slices.Repeat([]kafkatest.Record{{Timestamp: kafkatest.NowMillis()}}, 1<<16)...)
		for client := leader.Dial(); leader.Partition(events, 0).Log.EndOffset() <= skipped.MinOffsets; {
			kafkatest.WantCode(t, "producing", client.Produce(events, 0, many).ErrorCode, nil)
		}
		last := c.write("last")
		waittest.For(t, func() bool { return leader.Exists("/gregor/bounds") })
		brokertest.Settle(t)
		c.replaceLeader(1, 2)
		if next := c.write("new"); next <= last {
			t.Errorf("the new leader continues at offset %d, and the old one has used %d", next, last)
		}

		leader = c.Controller()
		leader.DeleteTopic(events)
		c.Start(1)
		waittest.For(t, func() bool {
			brokertest.Must(t, lostend.PruneBounds(t.Context(), leader.Tree(), leader.Replicas().Catalog()))
			left, err := leader.Tree().Children(t.Context(), "/gregor/bounds")
			return err == nil && len(left) == 0
		})
	})
}

func TestTrimOutlastsAnUncleanElection(t *testing.T) {
	for name, c := range map[string]struct {
		trimTo, start int64
		want          []string
	}{
		"within the replica": {trimTo: 1, start: 1, want: []string{"b", "new"}},
		"beyond the replica": {trimTo: 3, start: 2, want: []string{"new"}}, // the gap begins there
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			cluster := startLossCluster(t, []int32{1, 2})
			cluster.write("a")
			cluster.write("b")
			cluster.Brokers[2].Stop()
			leader := cluster.WaitForISR(events, 0, 1)
			cluster.write("c")
			r := kafkatest.Do[*kmsg.DeleteRecordsResponse](leader.Dial(), 2, kafkatest.DeleteRecordsRequest(events, 0, c.trimTo))
			kafkatest.WantCode(t, "trimming", r.Topics[0].Partitions[0].ErrorCode, nil)
			cluster.replaceLeader(1, 2)
			cluster.write("new")
			cluster.Brokers[2].Kill()
			cluster.Start(2)
			leader = cluster.WaitForISR(events, 0, 2)
			kafkatest.WantCode(t, "fetching", leader.Dial().Fetch(events, 0, c.start-1, 0).ErrorCode, kerr.OffsetOutOfRange)
			wantEvents(leader, c.start, c.want...)
		})
	}
}

func TestReplicaLeadsAlthoughItCannotReadTheEndOfARepeatedTrim(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := startLossCluster(t, []int32{1, 2}, "segment.bytes", "150") // room for a gap and one record
		cluster.write("a")
		cluster.Brokers[2].Stop()
		cluster.WaitForISR(events, 0, 1)
		cluster.replaceLeader(1, 2)
		cluster.write("in the gap's file")
		start := cluster.write("kept")
		cluster.Start(1)
		cluster.WaitForISR(events, 0, 1, 2)
		cluster.Brokers[1].Stop()
		leader := cluster.WaitForISR(events, 0, 2)
		r := kafkatest.Do[*kmsg.DeleteRecordsResponse](leader.Dial(), 2, kafkatest.DeleteRecordsRequest(events, 0, start))
		kafkatest.WantCode(t, "trimming", r.Topics[0].Partitions[0].ErrorCode, nil)

		disk := faultfs.New(vfs.OS())
		disk.Add(faultfs.Rule{Kind: faultfs.Read, Path: events + "-0/00000000000000000001.log", Err: syscall.EIO})
		cluster.Configs[1].FS = disk
		leader = cluster.replaceLeader(2, 1)
		cluster.write("new")
		kafkatest.WantCode(t, "fetching", leader.Dial().Fetch(events, 0, start-1, 0).ErrorCode, kerr.OffsetOutOfRange)
		wantEvents(leader, start, "kept", "new")
	})
}

func TestLaterLeaderKeepsThePositionBeforeATrimmedGap(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := startLossCluster(t, []int32{1, 2})
		cluster.write("a")
		cluster.Brokers[2].Stop()
		cluster.WaitForISR(events, 0, 1)
		cluster.replaceLeader(1, 2)
		next := cluster.write("new")
		cluster.Start(1)
		leader := cluster.WaitForISR(events, 0, 1, 2)
		r := kafkatest.Do[*kmsg.DeleteRecordsResponse](leader.Dial(), 2, kafkatest.DeleteRecordsRequest(events, 0, next))
		got := r.Topics[0].Partitions[0]
		if kafkatest.WantCode(t, "trimming", got.ErrorCode, nil); got.LowWatermark != next {
			t.Errorf("the low watermark is %d, want %d", got.LowWatermark, next)
		}
		cluster.Brokers[2].Stop()
		leader = cluster.WaitForISR(events, 0, 1)
		kafkatest.WantCode(t, "fetching", leader.Dial().Fetch(events, 0, 0, 0).ErrorCode, kerr.OffsetOutOfRange)
		wantEvents(leader, 1, "new")
	})
}

func onBoot(b *brokertest.Broker, id string) *brokertest.Broker {
	brokertest.Replace(b, func(lostend.BootID) lostend.BootID { return lostend.BootID(id) })
	return b
}

func TestSingleBrokerSkipsOffsetsOnlyIfItMayHaveLostRecords(t *testing.T) {
	for name, c := range map[string]struct {
		flush                        string
		kills, reboots, losesLastOne bool
		report                       string // empty if no offsets may be skipped
	}{
		"kill":                      {flush: unsynced, kills: true},
		"reboot after a clean stop": {flush: unsynced, reboots: true},
		"power cut with syncs":      {flush: "1", kills: true, reboots: true},
		"power cut":                 {flush: unsynced, kills: true, reboots: true, report: "in a power cut"},
		"lost page cache":           {flush: unsynced, kills: true, losesLastOne: true, report: "in a crash"},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			dir := t.TempDir()
			start := func(boot string) *brokertest.Broker {
				return onBoot(brokertest.New(t, broker.Config{}, dir, kafkatest.QuickGroups()...), boot).MustStart()
			}
			b, boot := start("first"), "first"
			b.Dial().CreateTopic(events, 1, "flush.messages", c.flush)
			writeEvent(b, "a")
			size := b.Partition(events, 0).Log.Size()
			writeEvent(b, "b")
			commitEvents(b, 2)
			if c.kills {
				b.Kill()
			} else {
				b.Stop()
			}
			if c.losesLastOne {
				brokertest.Must(t, os.Truncate(filepath.Join(dir, events+"-0", "00000000000000000000.log"), size))
			}
			if c.reboots {
				boot = "second"
			}
			b = start(boot)
			next := writeEvent(b, "new")
			wantEvents(b, 2, "new")
			if c.report == "" {
				brokertest.Must(t, waittest.Equal(next, 2))
				wantLossReport(b)
			} else {
				wantLossReport(b, c.report, `group "readers"`, fmt.Sprint("continues at offset ", next))
			}
			b.Stop()
			brokertest.Must(t, waittest.Equal(writeEvent(start("third"), "later"), next+1))
		})
	}
}

func (c lossCluster) startOnBoot(id int32, boot string) {
	c.Brokers[id] = onBoot(c.New(id), boot).MustStart()
}

func TestPowerCutIsReportedAlthoughItHasUpsetTheClock(t *testing.T) {
	for _, shift := range []time.Duration{2 * lostend.ReportTime, -2 * lostend.ReportTime} {
		brokertest.Subtest(t, shift.String(), func(t testing.TB) {
			c := lossCluster{brokertest.NewCluster(t, 3).StartAll()} // ZooKeeper would tell the time at once
			c.CreateTopic(events, []int32{1}, "flush.messages", unsynced)
			c.write("a")
			c.Brokers[1].Kill()
			c.Configs[1].Now = func() time.Time { return time.Now().Add(shift).Round(0) }
			c.startOnBoot(1, "second")
			c.WaitForISR(events, 0, 1)
			wantLossReport(c.Controller(), "in a power cut")
		})
	}
}

func TestControllerWithAClockThatIsAheadKeepsTheReports(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		// The two clocks have never agreed, and no third one decides.
		c := lossCluster{brokertest.NewCluster(t, 2).OnZooKeeper()}
		c.Configs[0].Now = func() time.Time { return time.Now().Add(2 * lostend.ReportTime).Round(0) }
		c.Start(0) // it becomes the controller
		c.Start(1)
		clock := brokertest.Part[*clustertime.Clock](c.Brokers[0])
		waittest.Until(t, func() error { return waittest.Equal(len(clock.Offsets()), 2) })
		c.CreateTopic(events, []int32{1})
		id := controller.FormatID(c.Brokers[1].Partition(events, 0).Topic.ID)
		report := lostend.Report{Topic: events, TopicID: id, Time: time.Now(), Cause: lostend.PowerCut}
		brokertest.Must(t, lostend.Record(t.Context(), c.Controller().Tree(), report))
		wantLossReport(c.Controller(), "in a power cut")
	})
}

func TestPowerCutSkipsOffsetsOnlyIfNoReplicaKeptRunning(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2}, "flush.messages", unsynced)
		c.write("a")
		c.Brokers[1].Kill()
		c.WaitForISR(events, 0, 2)
		c.startOnBoot(1, "second")
		c.WaitForISR(events, 0, 1, 2)
		c.Brokers[2].Stop()
		c.WaitForISR(events, 0, 1)
		brokertest.Must(t, waittest.Equal(c.write("b"), 1))
		wantLossReport(c.Controller())

		// A restart before the replica has led must not forget the power cut.
		c.Brokers[1].Kill()
		paused := brokertest.StartPausedOn(t, c.ZooKeeper.Session(), broker.Config{}, c.Dirs[1], "broker.id", "1")
		paused.Stop()
		c.startOnBoot(1, "third")
		c.WaitForISR(events, 0, 1)
		if next := c.write("c"); next < skipped.MinOffsets {
			t.Errorf("the log continues at offset %d", next)
		}
		wantLossReport(c.Controller(), "from offset 2 on in a power cut")
	})
}

func TestGroupGetsNewRecordsAfterTheOnlyDiskIsLost(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1})
		c.write("lost")
		commitEvents(c.Brokers[0], 1)
		c.Brokers[1].Kill()
		c.Dirs[1] = t.TempDir()
		c.Start(1)
		c.write("new")
		wantEvents(c.Brokers[1], 1, "new")
	})
}

func TestRestartOfTheOnlyReplicaAfterAnUncleanElectionSkipsNoMoreOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2})
		c.Brokers[2].Stop()
		c.WaitForISR(events, 0, 1)
		c.replaceLeader(1, 2)
		end := c.write("new") + 1
		c.reassign(2)
		for range 2 {
			c.Brokers[2].Stop()
			c.Start(2)
			c.WaitForISR(events, 0, 2)
		}
		if next := c.write("next"); next != end {
			t.Errorf("the log continues at offset %d after clean restarts, want %d", next, end)
		}
	})
}

func (c lossCluster) reassign(replicas ...int32) {
	request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	request.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: events, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas}},
	}}
	r := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Controller().Dial(), 0, request)
	kafkatest.WantCode(c.T, "reassigning", r.Topics[0].Partitions[0].ErrorCode, nil)
	brokertest.Settle(c.T)
}

// Kafka's controller drops the epoch of the election from the state, and raises the leader epoch at each restart.
func TestRestartOfALoneLeaderSkipsNoOffsetsWithoutTheEpochOfItsElection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2})
		c.Brokers[2].Stop()
		c.WaitForISR(events, 0, 1)
		c.replaceLeader(1, 2)
		end := c.write("new") + 1
		c.Brokers[2].Stop()
		waittest.Until(t, func() error { return waittest.Equal(c.State(events, 0).Leader, -1) })
		state := c.State(events, 0)
		state.UncleanEpoch = nil
		rewrite := meta.SetOp(meta.PartitionStatePath(events, 0), state.Encode(), meta.AnyVersion)
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), rewrite))

		c.Start(2)
		c.WaitForISR(events, 0, 2)
		if next := c.write("next"); next != end {
			t.Errorf("the log continues at offset %d after a clean restart, want %d", next, end)
		}
	})
}
