package responsetest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// legal marks a history that breaks no rule.
const legal Rule = ""

type history struct {
	name   string
	breaks Rule
	play   func(*script)
}

// check plays each history on virtual time, and requires that it breaks its rule and no other.
func check(t *testing.T, histories []history) {
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScript(t)
				h.play(s)
				err, broken := s.Err(), slices.Collect(maps.Keys(s.breaches))
				switch {
				case h.breaks == legal && err != nil:
					t.Errorf("a legal history gives %v", err)
				case h.breaks == legal:
				case len(broken) != 1 || !errors.Is(err, ErrUntrue) || !strings.Contains(err.Error(), string(h.breaks)):
					t.Errorf("got %v, want only a breach of %q", err, h.breaks)
				}
			})
		})
	}
}

func pass(d time.Duration) { <-time.After(d) }

func at(offsets ...int64) (entries []entry) {
	for _, offset := range offsets {
		entries = append(entries, entry{offset: offset})
	}
	return entries
}

func TestRecordsOfAFetch(t *testing.T) {
	check(t, []history{
		{"empty below the end", HasRecords, func(s *script) { s.fetch(read{from: 3, end: 4}) }},
		{"empty at the end", legal, func(s *script) { s.fetch(read{from: 4, end: 4}) }},
		{"empty at the stable end", legal, func(s *script) { s.fetch(read{from: 3, stable: 3, end: 9}) }},
		{"empty among several", legal, func(s *script) {
			s.send(s.fetchRequest(read{}, 0, 1))(s.fetchResponse(read{end: 4}, 0, 1))
		}},
		{"empty in a session", HasRecords, func(s *script) {
			req, resp := s.fetchRequest(read{from: 3}, 0), s.fetchResponse(read{end: 3}, 0)
			req.SessionEpoch, resp.SessionID = 0, 7
			s.send(req)(resp)
			req.SessionID, req.SessionEpoch, req.Topics = 7, 1, nil
			resp.Topics[0].Partitions[0].HighWatermark = 4
			s.send(req)(resp)
		}},
		{"sent to a follower", legal, func(s *script) {
			resp := s.fetchResponse(read{end: 4}, 0)
			resp.Topics[0].Partitions[0].PreferredReadReplica = 1
			s.send(s.fetchRequest(read{}, 0))(resp)
		}},
		{"part of the first batch", WholeBatch, func(s *script) { s.fetch(read{end: 2, batches: at(0), cut: 1}) }},
		{"part of the second batch", legal, func(s *script) { s.fetch(read{end: 2, batches: at(0, 1), cut: 1}) }},
		{"an earlier batch", ReachesOffset, func(s *script) { s.fetch(read{from: 1, end: 2, batches: at(0, 1)}) }},
		{"beyond the end", EndCoversRecords, func(s *script) { s.fetch(read{end: 1, batches: at(0, 1)}) }},
		{"beyond the stable end", EndCoversRecords, func(s *script) { s.fetch(read{stable: 1, end: 2, batches: at(0, 1)}) }},
		{"a partition is missing", AllPartitions, func(s *script) {
			s.send(s.fetchRequest(read{}, 0, 1))(s.fetchResponse(read{}, 0))
		}},
		{"throttled", legal, func(s *script) {
			s.send(s.fetchRequest(read{}, 0, 1))(&kmsg.FetchResponse{ThrottleMillis: 5})
		}},
		{"the leader's end lacks a write", EndHasWrites, func(s *script) {
			s.write(at(0, 1)...)
			s.fetch(read{from: 1, end: 1})
		}},
		{"the leader cannot tell its end", legal, func(s *script) {
			s.write(at(0, 1)...)
			s.send(s.fetchRequest(read{from: 1}, 0, 1))(s.fetchResponse(read{end: none}, 0, 1))
		}},
		{"a follower's end lacks a write", legal, func(s *script) {
			s.write(at(0, 1)...)
			s.on(1).fetch(read{from: 1, end: 1})
		}},
	})
}

func TestGaps(t *testing.T) {
	compacted := func(s *script, writes ...entry) {
		s.topic, s.id = compactedTopic, topicID{2}
		s.elect(0, 0)
		s.write(writes...)
	}
	a0, a1, b1 := entry{offset: 0, key: "a"}, entry{offset: 1, key: "a"}, entry{offset: 1, key: "b"}
	check(t, []history{
		{"a written record", NoGap, func(s *script) {
			s.write(at(0, 1, 2)...)
			s.fetch(read{end: 3, batches: at(0, 2)})
		}},
		{"a fetched record", NoGap, func(s *script) {
			s.fetch(read{end: 2, batches: at(0)})
			s.fetch(read{end: 2, batches: at(1)})
		}},
		{"offsets that never had a record", legal, func(s *script) { s.fetch(read{end: 9, batches: at(0, 8)}) }},
		{"the newest value of a key", NoGap, func(s *script) {
			compacted(s, a0, b1)
			s.fetch(read{end: 2, batches: []entry{b1}})
		}},
		{"an older value", legal, func(s *script) {
			compacted(s, a0, a1)
			s.fetch(read{end: 2, batches: []entry{a1}})
		}},
		{"a value before an unacknowledged one", legal, func(s *script) {
			compacted(s, a0)
			s.produce(-1, a1, kerr.RequestTimedOut.Code)
			s.fetch(read{end: 2, batches: []entry{a1}})
		}},
	})
}

func TestAbortedTransactions(t *testing.T) {
	listed := []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 7, FirstOffset: 0}}
	data, abort := entry{producer: 7}, entry{offset: 1, producer: 7, marker: aborted}
	commit := entry{offset: 1, producer: 7, marker: committed}
	check(t, []history{
		{"not listed", AbortedListed, func(s *script) { s.fetch(read{stable: 2, end: 2, batches: []entry{data, abort}}) }},
		{"not listed, and the marker comes later", AbortedListed, func(s *script) {
			s.fetch(read{stable: 2, end: 2, batches: []entry{data}})
			s.fetch(read{from: 1, end: 2, batches: []entry{abort}})
		}},
		{"listed although committed", AbortedListed, func(s *script) {
			s.fetch(read{stable: 2, end: 2, batches: []entry{data, commit}, aborted: listed})
		}},
		{"listed, and followed by a commit", legal, func(s *script) {
			next := []entry{{offset: 2, producer: 7}, {offset: 3, producer: 7, marker: committed}}
			s.fetch(read{stable: 4, end: 4, batches: append([]entry{data, abort}, next...), aborted: listed})
		}},
		{"read_uncommitted", legal, func(s *script) { s.fetch(read{end: 2, batches: []entry{data, abort}}) }},
		{"the marker of a later transaction", legal, func(s *script) {
			s.fetch(read{stable: 4, end: 4, batches: []entry{data}})
			s.fetch(read{from: 3, end: 4, batches: []entry{{offset: 3, producer: 7, marker: aborted}}})
		}},
	})
}

func TestErrors(t *testing.T) {
	outOfRange := func(offset int64) read { return read{from: offset, start: none, end: none, err: kerr.OffsetOutOfRange} }
	showShortISR := func(s *script) {
		resp := s.layout(0, 0, 1)
		shown := &resp.Topics[0].Partitions[0]
		shown.Replicas, shown.ISR = []int32{0, 1}, []int32{0}
		s.metadata(resp)
	}
	refuseTwice := func(s *script, between func()) {
		s.fetch(read{err: kerr.NotLeaderForPartition})
		pass(maxRefusalTime + time.Second)
		between()
		s.on(0).fetch(read{err: kerr.NotLeaderForPartition})
	}
	check(t, []history{
		{"a follower lacks an offset of the log", OutOfRange, func(s *script) {
			s.end(5)
			s.on(1).fetch(outOfRange(4))
			s.on(0).start(0)
		}},
		{"below the start", legal, func(s *script) {
			s.end(5)
			s.fetch(outOfRange(1))
			s.start(2)
		}},
		{"the next leader has deleted less", legal, func(s *script) {
			s.end(5)
			s.fetch(outOfRange(1))
			s.elect(1, 1)
			s.start(0)
		}},
		{"beyond the end", legal, func(s *script) {
			s.end(5)
			s.fetch(outOfRange(6))
			s.start(0)
		}},
		{"watermarks of zero", TrueWatermarks, func(s *script) {
			s.end(5)
			s.fetch(read{from: 6, err: kerr.OffsetOutOfRange})
		}},
		{"true watermarks", legal, func(s *script) {
			s.end(5)
			s.fetch(read{from: 6, end: 5, err: kerr.OffsetOutOfRange})
		}},
		{"a timeout", KnownError, func(s *script) { s.fetch(read{err: kerr.RequestTimedOut}) }},
		{"a damaged replica", legal, func(s *script) {
			s.Damage(0, s.topic+"-0")
			s.fetch(read{err: kerr.CorruptMessage})
		}},
		{"a repaired replica", KnownError, func(s *script) {
			s.Damage(0, s.topic+"-0")
			s.Repair()
			s.fetch(read{err: kerr.CorruptMessage})
		}},
		{"another replica is damaged", KnownError, func(s *script) {
			s.Damage(1, s.topic+"-0")
			s.Damage(0, s.topic+"-1")
			s.fetch(read{err: kerr.CorruptMessage})
		}},
		{"a storage error", legal, func(s *script) { s.fetch(read{err: kerr.KafkaStorageError}) }},
		{"the leader keeps refusing", LeaderServes, func(s *script) { refuseTwice(s, func() { s.elect(0, 0) }) }},
		{"a leader with too few replicas keeps refusing", legal, func(s *script) {
			refuseTwice(s, func() {
				s.elect(0, 0)
				s.produce(-1, entry{}, kerr.NotEnoughReplicas.Code)
			})
		}},
		{"a leader with a short ISR refuses a fetch of one partition", legal, func(s *script) {
			refuseTwice(s, func() { showShortISR(s) })
		}},
		{"a leader with enough replicas in its ISR refuses", LeaderServes, func(s *script) {
			refuseTwice(s, func() {
				resp := s.layout(0, 0, 1)
				shown := &resp.Topics[0].Partitions[0]
				shown.Replicas, shown.ISR = []int32{0, 1, 2}, []int32{0, 1}
				s.metadata(resp)
			})
		}},
		{"a leader with a short ISR refuses a fetch of several", LeaderServes, func(s *script) {
			refused := read{err: kerr.NotLeaderForPartition}
			s.fetch(refused)
			pass(maxRefusalTime + time.Second)
			showShortISR(s)
			s.send(s.fetchRequest(refused, 0, 1))(s.fetchResponse(refused, 0, 1))
		}},
		{"a former leader keeps refusing", legal, func(s *script) { refuseTwice(s, func() { s.elect(1, 1) }) }},
		{"a duplicate", NoDuplicateError, func(s *script) { s.produce(-1, entry{}, kerr.DuplicateSequenceNumber.Code) }},
		{"another kind of response", Decodable, func(s *script) {
			s.send(s.fetchRequest(read{}, 0))(&kmsg.HeartbeatResponse{})
		}},
	})
}

func TestEnds(t *testing.T) {
	check(t, []history{
		{"below a write", EndCoversWrites, func(s *script) { s.write(entry{offset: 4}); s.end(4) }},
		{"stable below a write", EndCoversWrites, func(s *script) { s.write(entry{offset: 4}); s.stableEnd(4) }},
		{"stable below a transaction", legal, func(s *script) { s.write(entry{offset: 4, producer: 7}); s.stableEnd(4) }},
		{"below a write with acks=1", legal, func(s *script) { s.produce(1, entry{offset: 4}, 0); s.end(4) }},
		{"goes back", EndNeverFalls, func(s *script) { s.end(5); s.elect(1, 1); s.end(4) }},
		{"stable below a forgotten transaction", legal, func(s *script) {
			s.write(entry{offset: 4, producer: 7})
			s.Forget()
			s.write(entry{offset: 5})
			s.stableEnd(4)
		}},
		{"stable below a write after Forget", EndCoversWrites, func(s *script) {
			s.Forget()
			s.write(entry{offset: 5})
			s.stableEnd(4)
		}},
		{"stable goes back", EndNeverFalls, func(s *script) { s.stableEnd(5); s.stableEnd(4) }},
		{"below that of a fetch", EndNeverFalls, func(s *script) { s.fetch(read{from: 5, end: 5}); s.end(4) }},
		{"below the start", EndNeverFalls, func(s *script) { s.start(5); s.end(4) }},
		{"stable goes back to the start", legal, func(s *script) { fallAfterRetention(s, 3) }},
		{"stable goes back to above the start", EndNeverFalls, func(s *script) { fallAfterRetention(s, 4) }},
		{"stable was the start in a fetch", legal, func(s *script) { fallAfterFetch(s, 12, 5) }},
		{"stable may have been the start in a fetch that has none", legal, func(s *script) { fallAfterFetch(s, 4, 5) }},
		{"stable was above the start in a fetch", EndNeverFalls, func(s *script) { fallAfterFetch(s, 12, 4) }},
		{"stable was above the offset of a fetch", EndNeverFalls, func(s *script) { fallAfterFetch(s, 4, 4) }},
		{"stable below the end", legal, func(s *script) { s.end(5); s.stableEnd(4) }},
		{"overtaken on the way", legal, func(s *script) {
			answer := s.askOffset(latest, 0)
			s.on(1).end(5)
			answer(4)
		}},
		{"after a restore", legal, func(s *script) { s.end(5); s.Forget(); s.end(4) }},
		{"a separated node lacks the news", legal, func(s *script) { s.Separate(0); s.on(1).end(5); s.on(0).end(4) }},
		{"a separated node forgets", EndNeverFalls, func(s *script) { s.end(5); s.Separate(0); s.end(4) }},
		{"another node is separated", EndNeverFalls, func(s *script) { s.Separate(1); s.end(5); s.end(4) }},
		{"a node that has rejoined", EndNeverFalls, func(s *script) { s.Separate(0); s.end(5); s.Rejoin(); s.end(4) }},
		{"in a topic of the same name", legal, func(s *script) { s.end(5); recreate(s); s.end(0) }},
		{"twice in a topic of the same name", EndNeverFalls, func(s *script) { recreate(s); s.end(5); s.end(4) }},
	})
}

func fallAfterRetention(s *script, stable int64) {
	s.write(entry{offset: 2, producer: 7})
	s.start(3)
	s.stableEnd(5)
	s.stableEnd(stable)
	s.start(3)
}

// fallAfterFetch reads from the log start, with a stable end of 5. The next leader still has an open transaction at 2.
func fallAfterFetch(s *script, version int16, start int64) {
	s.write(entry{offset: 2, producer: 7})
	r := read{from: start, start: start, stable: 5, end: 5}
	if start < r.stable {
		r.batches = at(start)
	}
	req, resp := s.fetchRequest(r, 0), s.fetchResponse(r, 0)
	req.Version = version
	req.Topics[0].Topic, resp.Topics[0].Topic = s.topic, s.topic
	s.send(req)(resp)
	s.elect(1, 1)
	s.stableEnd(2)
}

func recreate(s *script) {
	s.send(&kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: s.id}}})
	s.id = topicID{9}
	s.elect(0, 0)
}

func TestPositions(t *testing.T) {
	search := func(s *script, timestamp, found, start int64) {
		s.fetch(read{end: 2, batches: []entry{{offset: 0, time: 10}, {offset: 1, time: 20}}})
		s.askOffset(timestamp, 0)(found)
		s.start(start)
	}
	fetchEpochs := func(s *script) {
		s.fetch(read{end: 3, batches: []entry{{offset: 0}, {offset: 1}, {offset: 2, epoch: 1}}})
	}
	check(t, []history{
		{"a negative start", StartInLog, func(s *script) { s.start(none) }},
		{"a start above a record", StartInLog, func(s *script) { s.start(1); s.fetch(read{end: 1, batches: at(0)}) }},
		{"a start that rises", legal, func(s *script) { s.start(0); s.start(1); s.start(1) }},
		{"a search passes a record", SearchPassesNothing, func(s *script) { search(s, 10, 1, 0) }},
		{"a search finds nothing", SearchPassesNothing, func(s *script) { search(s, 20, none, 0) }},
		{"a search passes a deleted record", legal, func(s *script) { search(s, 10, 1, 1) }},
		{"a search finds the record", legal, func(s *script) { search(s, 11, 1, 0) }},
		{"a search after the last record", legal, func(s *script) { search(s, 21, none, 0) }},
		{"an epoch ends early", EpochCoversRecords, func(s *script) { fetchEpochs(s); s.epochEnd(0, 1) }},
		{"an epoch has no end", EpochCoversRecords, func(s *script) { fetchEpochs(s); s.epochEnd(1, none) }},
		{"an epoch ends at the next", legal, func(s *script) { fetchEpochs(s); s.epochEnd(0, 2) }},
	})
}

func TestCommittedOffsets(t *testing.T) {
	check(t, []history{
		{"forgotten", CommitKnown, func(s *script) { s.commit(5); s.committed(7, none, 0) }},
		{"older", CommitNeverFalls, func(s *script) { s.commit(4); s.commit(5); s.committed(9, 4, 0) }},
		{"older than it was given", CommitNeverFalls, func(s *script) { s.committed(9, 5, 0); s.committed(9, 4, 0) }},
		{"loading", legal, func(s *script) { s.commit(5); s.committed(9, none, kerr.CoordinatorLoadInProgress.Code) }},
		{"set back", legal, func(s *script) { s.commit(5); s.commit(2); s.committed(9, 2, 0) }},
		{"a commit arrives late", legal, func(s *script) { s.askCommit(4); s.commit(5); s.committed(9, 4, 0) }},
		{"the group is deleted", legal, func(s *script) {
			s.commit(5)
			s.send(&kmsg.DeleteGroupsRequest{Groups: []string{testGroup}})
			s.committed(9, none, 0)
		}},
	})
}

func TestMetadata(t *testing.T) {
	nothing := &kmsg.MetadataResponse{}
	check(t, []history{
		{"a topic is left out", TopicShown, func(s *script) { pass(spreadTime); s.on(1).metadata(nothing) }},
		{"a topic is unknown", TopicShown, func(s *script) {
			pass(spreadTime)
			unknown := kmsg.MetadataResponseTopic{Topic: new(s.topic), ErrorCode: kerr.UnknownTopicOrPartition.Code}
			s.on(1).metadata(&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{unknown}})
		}},
		{"a new topic is left out", legal, func(s *script) { s.on(1).metadata(nothing) }},
		{"a deleted topic is left out", legal, func(s *script) {
			pass(spreadTime)
			s.send(&kmsg.DeleteTopicsRequest{TopicNames: []string{s.topic}})
			s.metadata(nothing)
		}},
		{"a user may not see a topic", legal, func(s *script) {
			pass(spreadTime)
			s.send(&kmsg.SASLHandshakeRequest{Version: 1})
			s.metadata(nothing)
		}},
		{"a stalled node lacks a new partition", legal, func(s *script) {
			s.Stall(1)
			s.metadata(s.layout(0, 0, 2))
			pass(spreadTime)
			s.on(1).metadata(s.layout(0, 0, 1))
		}},
		{"a partition is left out", PartitionShown, func(s *script) {
			s.metadata(s.layout(0, 0, 2))
			pass(spreadTime)
			s.on(1).metadata(s.layout(0, 0, 1))
		}},
		{"a leader is not listed", LeaderListed, func(s *script) { s.elect(2, 1) }},
		{"no leader", legal, func(s *script) { s.metadata(s.layout(none, 1, 1)) }},
		{"an epoch below that of a batch", EpochShown, func(s *script) {
			s.fetch(read{end: 1, batches: []entry{{epoch: 3}}})
			pass(spreadTime)
			s.elect(0, 2)
		}},
	})
}

func TestMemoryIsBounded(t *testing.T) {
	s := newScript(t)
	s.topic, s.id = compactedTopic, topicID{2}
	s.elect(0, 0)
	for offset := range int64(maxBatches + 10) {
		s.write(entry{offset: offset, key: fmt.Sprint(offset)})
		if offset <= maxPending {
			s.askCommit(offset)
		}
	}
	p := s.topics[compactedTopic].partitions[0]
	got := []int{len(p.batches), len(p.keys), len(p.acknowledged), len(p.commits[testGroup].inDoubt)}
	if want := []int{maxBatches, maxKeys, maxSteps, maxPending}; !slices.Equal(got, want) {
		t.Errorf("it keeps %v batches, keys, ends and commits, want %v", got, want)
	}
}

func TestOtherProtocolsPassUnchecked(t *testing.T) {
	var f frames
	for range 2 {
		f.add([]byte("GET /subjects HTTP/1.1\r\n"), func(frame []byte) { t.Errorf("%q is taken for a frame", frame) })
	}
	if len(f.partial) > 0 {
		t.Errorf("it keeps %q", f.partial)
	}
}
