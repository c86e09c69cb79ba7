package filefaults_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// wantHealed makes the victim the leader, because that is when a loss spreads, and then reads each replica.
func (s *scene) wantHealed() {
	brokertest.Must(s.T, s.startVictim())
	s.awaitInSync()
	s.scrub()
	client := s.client()
	defer client.Close()
	waittest.Until(s.T, func() error {
		_, err := kadm.NewClient(client).ElectLeaders(s.T.Context(), kadm.ElectPreferredReplica, nil)
		for topic := range s.records {
			if state := s.State(topic, 0); state.Leader != victim {
				return fmt.Errorf("%s has the state %+v after an election (%v)", topic, state, err)
			}
		}
		return nil
	})
	s.wantWritable()
	s.awaitInSync()
	for _, b := range s.Brokers {
		c := b.Dial()
		waittest.Until(s.T, func() error { return errors.Join(s.checkRecords(c, nil), needsNobody(b)) })
	}
	waittest.Until(s.T, func() error { return s.checkGroup(client) })
}

func (s *scene) wantWholeOrNamed(kind string, rule rule) {
	brokertest.Must(s.T, s.startAsAdvised(kind, rule))
	var accepted []problem.Problem
	if rule >= namesOffsets {
		s.deleteUnreadable()
		s.cutDamagedState()
		accepted = s.acceptLostState()
	}
	s.scrub()
	b, client := s.Brokers[victim], s.client()
	defer client.Close()
	c := b.Dial()
	waittest.Until(s.T, func() error {
		var named []problem.Problem
		if rule >= namesOffsets {
			named = slices.Concat(accepted, problems(b))
		} else if err := needsNobody(b); err != nil && rule == staysWhole {
			return err
		}
		if err := s.checkRecords(c, named); err != nil {
			return fmt.Errorf("%w; the problems are %v", err, problems(b))
		}
		if len(namedRanges(named, "__consumer_offsets")) > 0 {
			return nil
		}
		return s.checkGroup(client)
	})
	s.wantWritable()
}

func (s *scene) wantWritable() {
	ctx, cancel := context.WithTimeout(s.T.Context(), waittest.Timeout)
	defer cancel()
	client := s.client()
	defer client.Close()
	context.AfterFunc(ctx, client.Close) // an idempotent producer does not give up a request that it has sent
	s.produce(ctx, client)
}

func problems(b *brokertest.Broker) []problem.Problem {
	return brokertest.Part[*health.Checks](b).Problems()
}

// needsNobody allows only the notice of a finished repair.
func needsNobody(b *brokertest.Broker) error {
	for _, p := range problems(b) {
		if p.Kind != problem.RepairedSegment {
			return fmt.Errorf("%s: %s", p.Kind.Name, p.String())
		}
	}
	return nil
}

type offsetRange struct {
	first, last int64
	gone        bool // a batch that is only damaged may still be readable
}

// namedRanges returns the offsets of a topic that the problems call missing or damaged.
func namedRanges(problems []problem.Problem, topic string) (ranges []offsetRange) {
	for _, p := range problems {
		if !strings.Contains(p.String(), topic+"-0") {
			continue
		}
		for _, m := range regexp.MustCompile(`offsets (?:from )?(\d+) (?:to (\d+)|on)`).FindAllStringSubmatch(p.String(), -1) {
			first, _ := strconv.ParseInt(m[1], 10, 64)
			last, err := strconv.ParseInt(m[2], 10, 64)
			if err != nil {
				last = math.MaxInt64
			}
			ranges = append(ranges, offsetRange{first, last, err == nil && p.Kind == problem.MissingOffsets})
		}
	}
	return ranges
}

// checkRecords requires that a broker serves each record or names it, and not both, unless it is only in doubt. A
// tiered topic names what its disk lacks, which the store may still serve.
func (s *scene) checkRecords(c *kafkatest.Client, problems []problem.Problem) error {
	for topic, want := range s.records {
		ranges, got := namedRanges(problems, topic), map[int64]string{}
		for _, offset := range slices.Sorted(maps.Keys(want)) {
			var err error
			if got[offset] == "" {
				err = s.fetch(c, topic, offset, got)
			}
			i := slices.IndexFunc(ranges, func(r offsetRange) bool { return r.first <= offset && offset <= r.last })
			switch {
			case topic == "tiered" && ranges != nil && errors.Is(err, kerr.KafkaStorageError):
				// A remote segment cannot be read without the markers of its transactions, which may be among the
				// named.
			case got[offset] == "" && i < 0:
				return fmt.Errorf("offset %d of %s is neither served nor named (%v)", offset, topic, err)
			case got[offset] != "" && i >= 0 && ranges[i].gone && topic != "tiered":
				return fmt.Errorf("offset %d of %s is served, but named as missing", offset, topic)
			}
		}
		for offset, key := range got {
			if key != want[offset] {
				return fmt.Errorf("offset %d of %s has the record %q, want %q", offset, topic, key, want[offset])
			}
		}
		if start := c.Fetch(topic, 0, s.starts[topic], 0).LogStartOffset; ranges == nil && start != s.starts[topic] {
			return fmt.Errorf("%s starts at %d, want %d", topic, start, s.starts[topic])
		}
	}
	return nil
}

// fetch adds the keys of one response to got, as a read_committed consumer that verifies checksums sees them.
func (s *scene) fetch(c *kafkatest.Client, topic string, offset int64, got map[int64]string) error {
	r := kafkatest.FetchRequest(topic, 0, offset, 100*time.Millisecond)
	r.IsolationLevel = 1
	resp := kafkatest.Do[*kmsg.FetchResponse](c, 12, r)
	fetched, _ := kgo.ProcessFetchPartition(
		kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()},
		&resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	for _, record := range fetched.Records {
		got[record.Offset] = string(record.Key)
	}
	return fetched.Err
}

func (s *scene) checkGroup(client *kgo.Client) error {
	offsets, err := kadm.NewClient(client).FetchOffsets(s.T.Context(), "readers")
	if got, _ := offsets.Lookup("plain", 0); err == nil && got.At != s.committed {
		return fmt.Errorf("the group is at offset %d, want %d", got.At, s.committed)
	}
	return err
}

// scrub stands in for the background pass, which finds changed bytes in the segments that a start does not read.
func (s *scene) scrub() {
	c := s.Brokers[victim].Dial()
	question := &protocol.QuestionRequest{Name: "scrub.check", Body: fmt.Appendf(nil, `{"id": %q}`, rand.Text())}
	var result struct{ Done bool }
	for !result.Done {
		resp := kafkatest.Do[*protocol.QuestionResponse](c, 0, question)
		brokertest.Must(s.T, kerr.ErrorForCode(resp.ErrorCode), json.Unmarshal(resp.Body, &result))
	}
}

func (s *scene) awaitInSync() {
	s.T.Helper()
	if len(s.Brokers) == 1 {
		return
	}
	topics := slices.AppendSeq([]string{"__consumer_offsets", "__transaction_state"}, maps.Keys(s.records))
	waittest.Until(s.T, func() error {
		for _, topic := range topics {
			if state := s.State(topic, 0); len(state.ISR) < len(s.Brokers) {
				return fmt.Errorf("%s has the state %+v; the problems are %v", topic, state, problems(s.Brokers[victim]))
			}
		}
		return nil
	})
}
