package conformance_test

import (
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// TestTwoPhaseAsKafka compares answers with those of Apache Kafka with transaction.two.phase.commit.enable and
// unstable.api.versions.enable (testdata/twophase, written by TestRecordTwoPhase). Kafka 4.4 does not keep
// transactions: what asks for that deviates.
func TestTwoPhaseAsKafka(t *testing.T) {
	settings := kafkatest.QuickGroups(kafkatest.TwoPhaseSetting, "true")
	deviates := func(_, step string) bool { return strings.Contains(step, "keep") }
	if n := sameAnswers(t, filepath.Join("testdata", "twophase", "kafka-4.4.0.txt"), settings, playTwoPhase, deviates); n < 25 {
		t.Errorf("only %d answers", n)
	}
}

// TestRecordTwoPhase writes the answers of another broker down.
func TestRecordTwoPhase(t *testing.T) { writeDown(t, "twophase", playTwoPhase) }

func playTwoPhase(t *testing.T, addr string, ranges map[int16][2]int16) []played {
	p := &txnPlay{play: newPlay(t, addr, ranges), ids: map[int64]string{}}
	p.renamed, p.learn = p.rename, p.remember
	p.prepare()
	p.out = nil // testdata/transactions has them
	for _, timeout := range []int32{0, -1, 60_000, 900_001, math.MaxInt32} {
		for _, what := range []string{"timeout", "timeout, two phases", "timeout, keep", "timeout, two phases, keep"} {
			r := kafkatest.TwoPhaseInitRequest("play-refused", strings.Contains(what, "keep"))
			p.learn = p.remember
			if r.KeepPreparedTxn {
				*r.TransactionalID, p.learn = "play-none", nil // it gets a producer that Kafka does not give
			}
			r.Enable2PC, r.TransactionTimeoutMillis = strings.Contains(what, "two"), timeout
			p.settled(what, twophase.Version, r)
		}
	}
	p.learn = p.remember
	r := kafkatest.TwoPhaseInitRequest("", false)
	p.settled("empty id", twophase.Version, r)
	r.TransactionalID = nil
	p.settled("no id", twophase.Version, r)
	r = kafkatest.TwoPhaseInitRequest("play-refused", false)
	r.ProducerID = 7
	p.settled("no epoch", twophase.Version, r)
	p.twoPhaseLife()
	return p.out
}

// twoPhaseLife takes one id through transactions without timeout.
func (p *txnPlay) twoPhaseLife() {
	p.txn = "play-life-0"
	describe := func(what string) {
		d := kmsg.NewPtrDescribeTransactionsRequest()
		d.TransactionalIDs = []string{p.txn}
		p.step(what, 0, d)
	}
	next := func(what string, r *twophase.Request) {
		resp := p.settled(what, twophase.Version, r).(*twophase.Response)
		p.who = batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	}
	next("first", kafkatest.TwoPhaseInitRequest(p.txn, false))
	describe("empty")
	p.settled("begin", 5, p.addRequest(p.who, "play/0"))
	describe("begun")
	old := p.who
	next("another aborts", kafkatest.TwoPhaseInitRequest(p.txn, false))
	describe("aborted")
	p.settled("fenced", 5, p.endRequest(old, true))
	p.settled("begin", 5, p.addRequest(p.who, "play/0"))
	end := p.settled("commit", 5, p.endRequest(p.who, true)).(*kmsg.EndTxnResponse)
	p.who = batch.Producer{ID: end.ProducerID, Epoch: end.ProducerEpoch}
	again := kafkatest.TwoPhaseInitRequest(p.txn, false)
	again.ProducerID, again.ProducerEpoch = p.who.ID, p.who.Epoch
	next("as the one before", again)
	plain := kafkatest.TwoPhaseInitRequest(p.txn, false)
	plain.Enable2PC, plain.TransactionTimeoutMillis = false, 60_000
	next("with timeout", plain)
	describe("with timeout")
}
