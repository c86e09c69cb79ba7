package conformance_test

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func playShareSessions(s *scriptRun) {
	topic := s.topic("t", 2)
	s.write(topic, 0, 2)
	s.write(topic, 1, 3)
	for version := int16(1); version <= 2; version++ {
		group := s.group(fmt.Sprint(version), fromEarliest)
		a := s.worker(group, "a", topic)
		a.version = version
		a.fetch("no session", atSessionEpoch(1))
		a.fetch("closing no session", atSessionEpoch(-1))
		a.acknowledge("cannot open a session")
		a.closeSession("closing no session")
		a.fetch("opening with acknowledgements", acknowledging(ack(0, 0, ackAccept)))
		a.fetch("opens the session")
		a.fetch("an epoch is skipped", atSessionEpoch(a.sessionEpoch+1))
		a.fetch("nothing new", withoutTopics, expectingNothing)
		a.fetch("an epoch is repeated", atSessionEpoch(a.sessionEpoch-1))
		a.fetch("epoch -2", atSessionEpoch(-2))
		skipped := a.acknowledgeRequest(ack(0, 0, ackAccept))
		skipped.ShareSessionEpoch++
		a.sendAcknowledge("an epoch is skipped", skipped)
		a.acknowledge("nothing to acknowledge")
		a.fetch("adds a partition", fromPartitions(topic, 1))
		a.acknowledge("releases a record", ack(0, 0, ackRelease))
		a.fetch("forgets its partition", withoutTopics, expectingNothing, func(r *shareFetch) {
			r.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{
				{TopicID: topic.id, Partitions: []int32{0}},
			}
		})
		a.fetch("adds it again")
		a.fetch("opens another session", atSessionEpoch(0), expectingNothing)
		a.closeSession("closes it and accepts a record", ack(0, 0, ackAccept))
		a.fetch("the closed session", atSessionEpoch(1))

		b := s.worker(group, "b", topic)
		b.version = version
		b.awaitRecords("the other record was released")
		b.fetch("closes the session", atSessionEpoch(-1), withoutTopics)
		b.awaitRecords("it was released again")
		b.c.Conn.Close()
		a.awaitRecords("a lost connection releases it too")
	}
	invalidSessionRequests(s, topic)
}

func invalidSessionRequests(s *scriptRun, topic scriptTopic) {
	for _, c := range []struct {
		name          string
		group, member *string
	}{
		{"no group id", nil, new("a")},
		{"an empty group id", new(""), new("a")},
		{"no member id", new(s.group("1")), nil},
		{"an empty member id", new(s.group("1")), new("")},
		{"a member id of 37 characters", new(s.group("1")), new(strings.Repeat("m", 37))},
	} {
		m := s.shareMember("", "", topic)
		m.fetch(c.name, expectingNothing, withoutTopics,
			func(r *shareFetch) { r.GroupID, r.MemberID = c.group, c.member })
		r := m.acknowledgeRequest()
		r.GroupID, r.MemberID, r.ShareSessionEpoch = c.group, c.member, 1
		m.sendAcknowledge(c.name, r)
	}
}

func playShareFetchWithoutBytes(s *scriptRun) {
	topic, group := s.topic("t", 1), s.group("g", fromEarliest)
	s.write(topic, 0, 3, 3, 3, 3, 3, 3)
	a := s.worker(group, "a", topic)
	a.fetch("the first batch", atMost(1))
	a.fetch("no bytes", atMost(1), expectingNothing, func(r *shareFetch) { r.MaxBytes = 0 })
	a.fetch("no bytes, with a long wait", atMost(1), func(r *shareFetch) { r.MaxBytes = 0 })
	a.fetch("no bytes and no minimum", atMost(1), expectingNothing, func(r *shareFetch) { r.MaxBytes, r.MinBytes = 0, 0 })
	a.fetch("no bytes, with an acknowledgement", atMost(1), expectingNothing, func(r *shareFetch) {
		r.MaxBytes = 0
		r.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			{LastOffset: 2, AcknowledgeTypes: []int8{ackAccept}},
		}
	})
	s.shareMember(group, "b", topic).fetch("no bytes in a new session", expectingNothing,
		func(r *shareFetch) { r.MaxBytes = 0 })
	a.fetch("nothing was acquired", atMost(1))
}

func playShareFetch(s *scriptRun) {
	topic, group := s.topic("t", 2), s.group("g", fromEarliest)
	s.write(topic, 0, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3)
	a, b := s.worker(group, "a", topic), s.worker(group, "b", topic)
	a.fetch("one record gets a whole batch", atMost(1))
	b.fetch("four records get two batches", atMost(4))
	a.fetch("exactly two records", exactly(2))
	b.fetch("exactly two more", exactly(2))
	a.fetch("the rest of a batch", atMost(1))
	b.fetch("one byte gets a whole batch", func(r *shareFetch) { r.MaxBytes = 1 })
	a.fetch("no records", atMost(0), expectingNothing)
	a.fetch("the rest, in ranges of six", func(r *shareFetch) { r.BatchSize = 6 })
	b.fetch("all records are taken", expectingNothing)

	waiting := b.fetchRequest()
	waiting.Version = 2
	b.c.Send(waiting)
	s.write(topic, 0, 2)
	s.note("a waiting fetch gets new records", b.c.Receive(waiting, b.c.CorrelationID))

	s.write(topic, 1, 2)
	s.shareMember(group, "stranger", topic).fetch("a member that never joined", fromPartitions(topic, 1))
	s.shareMember(group, "c", topic).fetch("a missing partition", fromPartitions(topic, 7), expectingNothing)
	s.shareMember(group, "d", topic).fetch("a missing topic", fromPartitions(unknownTopic(), 0), expectingNothing)
	s.shareMember(group, "e", topic).fetch("no partitions", withoutTopics, expectingNothing)
	s.shareMember(s.group("unknown"), "a", topic).fetch("an unknown group")
}

func playShareOffsetReset(s *scriptRun) {
	topic := s.topic("t", 1)
	s.write(topic, 0, 2, 2, 2)
	s.worker(s.group("duration", "share.auto.offset.reset=by_duration:PT1H"), "a", topic).fetch("from an hour ago")

	behind := s.worker(s.group("behind", fromEarliest), "a", topic)
	behind.fetch("from the earliest", atMost(1))
	behind.acknowledge("one of two records", ack(0, 0, ackRelease), ack(1, 1, ackAccept))
	deleted := kafkatest.Do[*kmsg.DeleteRecordsResponse](s.c, 2, kafkatest.DeleteRecordsRequest(topic.name, 0, 3))
	s.mustSucceed("deleting records", deleted.Topics[0].Partitions[0].ErrorCode)
	behind.awaitRecords("the log starts after the start offset")
	s.worker(s.group("earliest", fromEarliest), "a", topic).fetch("the log starts inside a batch")

	// The first fetch chooses the latest offset, but may be answered before it has.
	latest := s.worker(s.group("latest"), "a", topic)
	var resp *kmsg.ShareFetchResponse
	waittest.For(s.t, func() bool {
		s.write(topic, 0, 1)
		resp = latest.sendFetch(expectingNothing)
		return len(acquiredIn(resp)) > 0
	})
	s.noteTree("the default skips old records", resp, acquiredIn(resp)[0].FirstOffset > 6)
}

func playRecordLockLimit(s *scriptRun) {
	topic, group := s.topic("t", 1), s.group("g", fromEarliest, "share.partition.max.record.locks=100")
	s.write(topic, 0, 50, 50, 50, 50, 50)
	a := s.worker(group, "a", topic)
	a.fetch("up to the limit")
	a.fetch("the limit is reached", expectingNothing)
	a.acknowledge("all but the first", ack(1, 99, ackAccept))
	a.fetch("the first record holds the window", expectingNothing)
	a.acknowledge("releases the first", ack(0, 0, ackRelease))
	a.fetch("only the first comes again")
	a.acknowledge("accepts the first", ack(0, 0, ackAccept))
	a.fetch("the next window")
}

func playShareIsolation(s *scriptRun) {
	// The transactions' records are from 1970. They must stay, and in one segment, because a fetch reads only one.
	topic := s.topicNamed(s.name+"-t", 1, "retention.ms=-1", "segment.ms=9000000000000")
	transaction := func(id string) *kafkatest.TxnClient {
		producer := s.c.InitTxn(s.name+"-"+id, false)
		s.mustSucceed("adding the partition", producer.AddPartitions(topic.name, 0))
		s.mustSucceed("writing", producer.Write(9, topic.name, 0, "one", "two"))
		return producer
	}
	end := func(producer *kafkatest.TxnClient, commit bool, stableOffset int64) {
		s.mustSucceed("ending the transaction", producer.End(commit))
		waittest.For(s.t, func() bool { return s.c.Fetch(topic.name, 0, 0, 0).LastStableOffset == stableOffset })
	}
	end(transaction("committed"), true, 3)
	end(transaction("aborted"), false, 6)
	s.write(topic, 0, 1)
	open := transaction("open")

	all := s.worker(s.group("uncommitted", fromEarliest), "a", topic)
	all.fetch("read_uncommitted")
	committed := s.worker(s.group("committed", fromEarliest, "share.isolation.level=read_committed"), "a", topic)
	committed.fetch("read_committed")
	committed.fetch("nothing of the open transaction", expectingNothing)
	end(open, true, 10)
	committed.fetch("it was committed")
}

func playAcknowledgements(s *scriptRun) {
	topic := s.topic("t", 1)
	s.write(topic, 0, 4, 4, 4)
	for version := int16(1); version <= 2; version++ {
		group := s.group(fmt.Sprint(version), fromEarliest)
		a, b := s.worker(group, "a", topic), s.worker(group, "b", topic)
		a.version, b.version = version, version
		a.fetch("all records")
		a.acknowledge("accept", ack(0, 1, ackAccept))
		a.progress("two are accepted")
		a.acknowledge("release", ack(2, 2, ackRelease))
		a.acknowledge("reject", ack(3, 3, ackReject))
		a.acknowledge("gap", ack(4, 4, ackGap))
		a.progress("a released record holds the start offset")
		a.acknowledge("a type for each offset", ack(5, 8, ackAccept, ackRelease, ackReject, ackRelease))
		b.fetch("the released records")
		b.fetch("accepts two of them", acknowledging(ack(2, 2, ackAccept), ack(6, 6, ackAccept)), expectingNothing)
		b.progress("the start offset has moved")
		b.acknowledge("releases the last one", ack(8, 8, ackRelease))
		a.fetch("a bad acknowledgement does not stop the fetch", acknowledging(ack(8, 8, ackAccept)))
		a.fetch("closes the session and accepts the rest", atSessionEpoch(-1), acknowledging(ack(8, 11, ackAccept)))
		a.progress("everything is done")
		b.fetch("nothing comes again", expectingNothing)
	}
}

func playBadAcknowledgements(s *scriptRun) {
	topic, group := s.topic("t", 2), s.group("g", fromEarliest)
	s.write(topic, 0, 10, 10, 10)
	a, b := s.worker(group, "a", topic), s.worker(group, "b", topic)
	a.fetch("a has 0 to 9", atMost(10))
	b.fetch("b has 10 to 19", atMost(10))
	a.acknowledge("some are done", ack(0, 1, ackAccept), ack(4, 4, ackAccept))
	for _, c := range []struct {
		name    string
		batches []acknowledgement
	}{
		{"the last offset before the first", []acknowledgement{ack(6, 5, ackAccept)}},
		{"descending ranges", []acknowledgement{ack(7, 8, ackAccept), ack(5, 6, ackAccept)}},
		{"overlapping ranges", []acknowledgement{ack(5, 7, ackAccept), ack(6, 8, ackAccept)}},
		{"no type", []acknowledgement{ack(5, 6)}},
		{"too few types", []acknowledgement{ack(5, 7, ackAccept, ackAccept)}},
		{"too many types", []acknowledgement{ack(5, 5, ackAccept, ackAccept)}},
		{"an unknown type", []acknowledgement{ack(5, 5, 5)}},
		{"a negative type", []acknowledgement{ack(5, 5, -1)}},
		{"renew without its flag", []acknowledgement{ack(5, 5, ackRenew)}},
		{"below the start offset", []acknowledgement{ack(0, 1, ackRelease)}},
		{"negative offsets", []acknowledgement{ack(-2, -1, ackAccept)}},
		{"accepted already", []acknowledgement{ack(4, 4, ackAccept)}},
		{"a range around an accepted record", []acknowledgement{ack(3, 5, ackAccept)}},
		{"of another member", []acknowledgement{ack(10, 19, ackAccept)}},
		{"its own and those of another member", []acknowledgement{ack(8, 9, ackAccept), ack(10, 11, ackAccept)}},
		{"never acquired", []acknowledgement{ack(20, 29, ackAccept)}},
		{"beyond the log", []acknowledgement{ack(100, 1<<62, ackAccept)}},
	} {
		a.acknowledge(c.name, c.batches...)
		a.fetch(c.name, acknowledging(c.batches...), atMost(0), expectingNothing)
	}
	b.acknowledge("a range that ends beyond what was acquired", ack(15, 25, ackAccept))
	a.progress("nothing has changed")
	a.acknowledge("a range that starts below the start offset", ack(0, 3, ackAccept))
	a.acknowledge("the records of the refused requests", ack(5, 9, ackAccept))
	a.progress("a is done")

	for _, c := range []struct {
		name      string
		topic     scriptTopic
		partition int32
	}{
		{"a partition that was never fetched", topic, 1},
		{"a missing partition", topic, 7},
		{"a missing topic", unknownTopic(), 0},
	} {
		r := a.acknowledgeRequest(ack(0, 0, ackAccept))
		r.Topics[0].TopicID, r.Topics[0].Partitions[0].Partition = c.topic.id, c.partition
		a.sendAcknowledge(c.name, r)
	}
}

func playLocks(s *scriptRun) {
	topic := s.topic("t", 1)
	s.write(topic, 0, 4)
	group := s.group("short", fromEarliest, "share.record.lock.duration.ms=1000")
	slow, next := s.worker(group, "a", topic), s.worker(group, "b", topic)
	slow.fetch("with a lock of one second")

	renewing := func(r *shareFetch) {
		r.IsRenewAck, r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.MaxRecords, r.BatchSize = true, 0, 0, 0, 0, 0
	}
	a := s.worker(s.group("renew", fromEarliest), "a", topic)
	a.fetch("records to renew")
	a.renew("renews them", ack(0, 3, ackRenew))
	a.renew("renews some and accepts others", ack(0, 3, ackRenew, ackAccept, ackRelease, ackRenew))
	a.renew("an accepted record", ack(1, 1, ackRenew))
	a.renew("a released record", ack(2, 2, ackRenew))
	a.fetch("renews and fetches nothing", renewing, acknowledging(ack(0, 0, ackRenew)))
	a.version = 1
	a.acknowledge("renew before version 2", ack(0, 0, ackRenew))
	a.version = 2
	a.fetch("renews and asks for records", renewing, atMost(1), acknowledging(ack(0, 0, ackRenew)))

	a = s.worker(s.group("never", fromEarliest, "share.renew.acknowledge.enable=false"), "a", topic)
	a.fetch("records that cannot be renewed")
	a.renew("the group forbids it", ack(0, 3, ackRenew))

	next.awaitRecords("the lock has expired")
	slow.acknowledge("too late", ack(0, 3, ackAccept))
}

func playDeliveryLimit(s *scriptRun) {
	topic := s.topic("t", 1)
	s.write(topic, 0, 4)
	for _, c := range []struct{ limit, notedRounds int }{{2, 2}, {5, math.MaxInt}} {
		a := s.worker(s.group(fmt.Sprint(c.limit), fromEarliest,
			fmt.Sprint("share.delivery.count.limit=", c.limit)), "a", topic)
		left := 4 * c.limit
		for round := 0; left > 0 && round < c.notedRounds; round++ {
			first, last := a.awaitRecords(fmt.Sprint("with a limit of ", c.limit))
			a.acknowledge(fmt.Sprint("releases with a limit of ", c.limit), ack(first, last, ackRelease))
			left -= int(last - first + 1)
		}
		// With a limit of 2, Kafka delivers the whole batch for the last time, and has no more rounds to compare.
		for ; left > 0; left-- {
			releaseLastDelivery(a, int64(4-left), c.limit)
		}
		a.fetch("the limit is reached", expectingNothing)
		a.awaitNoLag("all records are archived")
	}
}

// releaseLastDelivery expects the last delivery of one record, and releases it. It notes neither response.
func releaseLastDelivery(m *shareMember, offset int64, limit int) {
	m.s.t.Helper()
	got := acquiredIn(m.sendFetch())
	if len(got) != 1 || got[0].FirstOffset != offset || got[0].LastOffset != offset || int(got[0].DeliveryCount) != limit {
		m.s.t.Fatalf("got %+v, want delivery %d of offset %d alone", got, limit, offset)
	}
	resp := kafkatest.Do[*kmsg.ShareAcknowledgeResponse](m.c, m.version,
		m.acknowledgeRequest(ack(offset, offset, ackRelease)))
	m.s.mustSucceed("releasing", resp.ErrorCode)
	m.s.mustSucceed("releasing", resp.Topics[0].Partitions[0].ErrorCode)
	m.sessionEpoch++
}

func playDeadLetters(s *scriptRun) {
	topic := s.topic("t", 1)
	s.write(topic, 0, 3)
	for _, copied := range []bool{true, false} {
		queue := s.topicNamed(fmt.Sprint("dlq.", s.name, "-", copied), 1, "errors.deadletterqueue.group.enable=true")
		a := s.worker(s.group(fmt.Sprint(copied), fromEarliest, "share.delivery.count.limit=2",
			"errors.deadletterqueue.topic.name="+queue.name,
			fmt.Sprint("errors.deadletterqueue.copy.record.enable=", copied)), "a", topic)
		a.fetch("three records")
		a.acknowledge("accepts, rejects and releases", ack(0, 2, ackAccept, ackReject, ackRelease))
		s.awaitDeadLetters("the rejected record", queue, 1)
		a.fetch("the released record")
		a.acknowledge("releases it at the limit", ack(2, 2, ackRelease))
		s.awaitDeadLetters("both records", queue, 2)
		a.awaitNoLag("all records are done")
	}

	closed := s.topicNamed("dlq."+s.name+"-closed", 1)
	a := s.worker(s.group("closed", fromEarliest, "errors.deadletterqueue.topic.name="+closed.name), "a", topic)
	a.fetch("for a topic that takes no dead letters")
	a.acknowledge("rejects them", ack(0, 2, ackReject))
	for _, name := range []string{"no-prefix", "__internal", "dlq.no spaces"} {
		s.ask("the topic "+name, 1, kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeGroupConfig,
			s.group("named"), kafkatest.Set("errors.deadletterqueue.topic.name", name)))
	}
}

// awaitDeadLetters notes the records of a topic once it has that many.
func (s *scriptRun) awaitDeadLetters(name string, queue scriptTopic, count int64) {
	s.t.Helper()
	var got kmsg.FetchResponseTopicPartition
	waittest.For(s.t, func() bool {
		got = s.c.Fetch(queue.name, 0, 0, 0)
		return got.HighWatermark >= count && len(got.RecordBatches) > 0
	})
	var letters []any
	for set := got.RecordBatches; len(set) > 0; {
		var b kmsg.RecordBatch
		if err := b.ReadFrom(set); err != nil {
			s.t.Fatal(err)
		}
		set = set[12+b.Length:]
		for range b.NumRecords {
			var r kmsg.Record
			if err := r.ReadFrom(b.Records); err != nil {
				s.t.Fatal(err)
			}
			b.Records = b.Records[len(r.AppendTo(nil)):]
			letters = append(letters, deadLetterTree(&r))
		}
	}
	s.noteTree(name, &kmsg.FetchResponse{Version: 12}, letters)
}

func deadLetterTree(r *kmsg.Record) map[string]any {
	tree := map[string]any{}
	for _, h := range slices.Concat(r.Headers,
		[]kmsg.Header{{Key: "key", Value: r.Key}, {Key: "value", Value: r.Value}}) {
		if h.Value != nil && h.Key != "gregor.dlq.topic.id" { // a known difference from Kafka
			tree[h.Key] = string(h.Value)
		}
	}
	return tree
}
