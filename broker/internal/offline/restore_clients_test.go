package offline_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// endOf returns the offset of the next record in partition 0.
func endOf(b *brokertest.Broker, topic string) int64 { return b.Partition(topic, 0).Log.EndOffset() }

func TestRestoreUsesNoOffsetAgain(t *testing.T) {
	topics := map[string][]string{
		"plain": nil, "table": {"cleanup.policy", "compact"}, "t": tiered(), "cache": {"gregor.backup.enable", "false"},
	}
	for _, scope := range []string{"all", "tiered"} {
		brokertest.Subtest(t, scope, func(t testing.TB) {
			s := newSite(t)
			s.scope = scope
			b := s.start(t.TempDir())
			for name, config := range topics {
				b.Dial().CreateTopic(name, 1, config...)
				s.put(b, name, "a")
			}
			past := s.awaitBackup().At()
			// The first two restored brokers store no backup, and the third is undone.
			for round, o := range []restore.Options{{}, {}, {}, {At: past}} {
				if scope == "tiered" && !o.At.IsZero() {
					break
				}
				used := map[string]int64{}
				for name := range topics {
					s.put(b, name, "lost")
					used[name] = endOf(b, name)
				}
				b.Kill()
				b = s.restoreWith(o, "gregor.remote.backup", strconv.FormatBool(round == 2))
				s.wantText(&s.report, `those of lost records: "cache", "plain", "t", "table".`)
				for name, end := range used {
					if got := endOf(b, name); got < end {
						t.Errorf("after restore %d, %s continues at offset %d, but has had %d", round, name, got, end)
					}
				}
				if round == 2 {
					s.awaitBackup()
				}
			}
			s.put(b, "t", "new")
			s.want("a reader that was ahead", s.read(b, kgo.ConsumeResetOffset(kgo.NewOffset().At(2))), "new")
		})
	}
}

func TestRestorePassesAnyOffsetThatAGroupHasSeen(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const seen = 1 << 40
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1, "gregor.backup.enable", "false")
		s.commit(b, "g", "t", seen)
		b.Stop()
		b = s.restore()
		s.put(b, "t", "new")
		b.Kill()
		b = s.start(b.DataDir())
		s.want("beyond the group", endOf(b, "t") > seen, true)
		s.want("records", s.read(b, kgo.ConsumerGroup("g")), "new")
	})
}

func TestGroupThatHasReadEverythingOutlastsRetention(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		s.commit(b, "g", "t", 1)
		s.awaitBackup()
		for range 2 {
			b.Kill()
			b = s.restore("gregor.remote.backup", "false")
			s.want("said to have read further", strings.Contains(s.report.String(), "had read further"), false)
		}
		kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, -1))
		s.put(b, "t", "new")
		s.want("records", s.read(b, kgo.ConsumerGroup("g"), kgo.ConsumeResetOffset(kgo.NoResetOffset())), "new")
	})
}

func TestRestoreOfOneTopicKeepsSkippedOffsetsAndIsAudited(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		s.awaitBackup()
		b.Kill()
		var logged kafkatest.LogBuffer
		b = brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))}, t.TempDir(),
			s.settings("gregor.backup.restore.if.empty", "force")...).MustStart()
		s.put(b, "t", "b")
		s.awaitBackup()
		s.restoreTopic(b, protocol.BackupTask{ID: "task", Topic: "t", As: "copy"})
		s.want("the copy", []any{s.values(b, "copy"), endOf(b, "copy")}, []any{"[a b]", endOf(b, "t")})
		s.wantText(logged.String(), `msg="topic created from the backup"`, "by.principal=User:ANONYMOUS",
			"topic=copy source=t moment=2")
	})
}

func TestOnlyTheLastCleanStopKeepsOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		b.Stop()
		b = s.restore()
		s.want("the end after a clean stop", endOf(b, "t"), 1)
		b.Stop()
		b = s.start(b.DataDir(), "gregor.remote.backup", "false")
		s.put(b, "t", "lost")
		b.Kill()
		s.want("beyond the lost record", endOf(s.restore(), "t") > 2, true)
	})
}

func TestFollowersOfARestoredNodeSkipTheSameOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := brokertest.StartCluster(t, 3, s.settings()...)
		old.CreateTopic("t", []int32{0, 1, 2}, "cleanup.policy", "compact")
		s.put(old.WaitForISR("t", 0, 0, 1, 2), "t", "a")
		complete := s.awaitBackup() // a later moment may lack a leader that has stopped
		old.StopAll()

		q := brokertest.NewCluster(t, 3, s.settings()...)
		c := s.config(q.Dirs[0], "gregor.cluster", strings.Join(q.Addrs, ","), "node.id", "0")
		c.NodeIDs, c.At = []int32{0, 1, 2}, complete.Time
		s.must(restore.Run(t.Context(), c))
		q.StartAll()
		end := endOf(q.WaitForISR("t", 0, 0, 1, 2), "t")
		q.Brokers[0].Stop()
		leader := q.WaitForISR("t", 0, 1, 2)
		s.put(leader, "t", "b")
		s.want("records", s.values(leader, "t"), "[a b]")
		s.want("offsets", []any{end > 1<<20, endOf(leader, "t")}, []any{true, end + 1})
	})
}

func TestUncleanLeaderOfATieredTopicUsesNoOffsetAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		c := brokertest.NewCluster(t, 3, s.settings("unclean.leader.election.enable", "true", "min.insync.replicas", "1")...).OnZooKeeper()
		for id := range int32(3) {
			c.Start(id)
		}
		c.CreateTopic("t", []int32{1, 2}, tiered()...)
		c.WaitForISR("t", 0, 1, 2)
		c.Brokers[2].Stop()
		s.write(c.WaitForISR("t", 0, 1), "ab")
		s.awaitBackup()
		c.Brokers[1].Kill()
		c.Start(2)
		s.write(c.WaitForISR("t", 0, 2), "cd")
		s.want("a consumer that was ahead", s.read(c.Brokers[2], kgo.ConsumeResetOffset(kgo.NewOffset().At(2))), "cd")
		s.want("all records", s.read(c.Brokers[2]), "acd.")
	})
}

// heartbeats returns the error codes of a member of the consumer group c and one of the streams group s.
func heartbeats(b *brokertest.Broker, epoch int32) (codes [2]int16) {
	consumer, streams := kmsg.NewPtrConsumerGroupHeartbeatRequest(), kmsg.NewPtrStreamsGroupHeartbeatRequest()
	consumer.Group, consumer.MemberID, consumer.MemberEpoch = "c", "member", epoch
	streams.Group, streams.MemberID, streams.MemberEpoch = "s", "member", epoch
	if epoch == 0 {
		consumer.RebalanceTimeoutMillis, streams.RebalanceTimeoutMillis = 30000, 30000
		consumer.SubscribedTopicNames, consumer.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		none := []kmsg.TaskIDs{}
		streams.ProcessID, streams.ActiveTasks, streams.StandbyTasks, streams.WarmupTasks = new("process"), none, none, none
		streams.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"t"}},
			},
		}
	}
	c := b.Dial()
	c.FindCoordinator("c")
	waittest.For(c.T, func() bool {
		codes[0] = kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](c, 1, consumer).ErrorCode
		codes[1] = kafkatest.Do[*kmsg.StreamsGroupHeartbeatResponse](c, 0, streams).ErrorCode
		return !kerr.IsRetriable(kerr.ErrorForCode(codes[0])) && !kerr.IsRetriable(kerr.ErrorForCode(codes[1]))
	})
	return codes
}

func TestRunningMembersAreToldToJoinAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.want("joining", heartbeats(b, 0), "[0 0]")
		s.awaitBackup()
		b.Kill()
		b = s.restore()
		s.want("the next heartbeat", heartbeats(b, 2), [2]int16{kerr.UnknownMemberID.Code, kerr.UnknownMemberID.Code})
		s.want("joining again", heartbeats(b, 0), "[0 0]")
	})
}

func TestRestoreNamesStreamsApplications(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		for _, topic := range []string{"t", "word-count-sums-changelog"} {
			b.Dial().CreateTopic(topic, 1)
		}
		s.commit(b, "word-count", "t", 0)
		s.commit(b, "other", "t", 0)
		heartbeats(b, 0)
		s.awaitBackup()
		b.Kill()
		b = s.restore()
		s.wantText(&s.report, `newer than the backup: "s", "word-count". Stop them, and delete the state.dir`)
		b.Stop()
		s.restore()
		s.wantText(&s.report, `need not delete their state.dir, because nothing is lost: "s", "word-count".`)
	})
}

func TestTransactionGoesOnAfterACleanStop(t *testing.T) {
	for _, commit := range []bool{true, false} {
		brokertest.Subtest(t, map[bool]string{true: "commit", false: "abort"}[commit], func(t testing.TB) {
			s := newContinuousSite(t)
			b := s.start(t.TempDir())
			b.Dial().CreateTopic("t", 1)
			s.commit(b, "g", "t", 0)
			p := s.client(b, kgo.TransactionalID("p"), kgo.DefaultProduceTopic("t"))
			s.must(p.BeginTransaction(), p.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr())
			s.addOffset(p, "p", "g", 1)
			for range 2 {
				address := b.Addr()
				b.Stop()
				b = s.restore("listeners", "PLAINTEXT://"+address)
			}
			s.wantText(&s.report, "Producers and their open transactions continue.")
			s.want("while it is open", []any{s.values(b, "t"), s.committed(b, "g", "t")}, "[[] 0]")
			s.must(p.ProduceSync(t.Context(), kgo.StringRecord("b")).FirstErr())
			s.must(p.EndTransaction(t.Context(), kgo.TransactionEndTry(commit)))
			s.must(p.BeginTransaction(), p.ProduceSync(t.Context(), kgo.StringRecord("c")).FirstErr())
			s.must(p.EndTransaction(t.Context(), kgo.TryCommit))
			want := map[bool]string{true: "[abc 1]", false: "[c 0]"}[commit]
			s.want("at the end", []any{s.read(b), s.committed(b, "g", "t")}, want)
		})
	}
}

// addOffset adds a group's offset in topic t to the open transaction of a producer.
func (s *site) addOffset(p *kgo.Client, transactionalID, group string, offset int64) {
	id, epoch, err := p.ProducerID(s.Context())
	s.must(err)
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: transactionalID, ProducerID: id, ProducerEpoch: epoch, Group: group}
	added, err := add.RequestWith(s.Context(), p)
	s.must(err)
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = transactionalID, id, epoch, group
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
	}}
	resp, err := req.RequestWith(s.Context(), p)
	s.must(err)
	s.must(kerr.ErrorForCode(added.ErrorCode), kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

func TestFolderHidesTheMetadataFromOtherUsers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().SetScram("alice")
		b.Stop()
		parts, _ := filepath.Glob(filepath.Join(s.folder, backup.Prefix, "*.part"))
		s.want("there are parts", len(parts) > 0, true)
		for _, part := range parts {
			info, err := os.Stat(part)
			s.must(err)
			s.want(part, info.Mode(), "-rw-------")
		}
	})
}
