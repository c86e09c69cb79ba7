package integration_test

import (
	"encoding/binary"
	"io"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/wire"
)

// initTwoPhaseOn takes the id for a producer of transactions without timeout.
func initTwoPhaseOn(c *kafkatest.Client, id string, keep bool) (*kafkatest.TxnClient, *twophase.Response) {
	c.T.Helper()
	var resp *twophase.Response
	code := kafkatest.Retry(c.T, func() int16 {
		resp = kafkatest.Do[*twophase.Response](c, twophase.Version, kafkatest.TwoPhaseInitRequest(id, keep))
		return resp.ErrorCode
	})
	if code != 0 {
		c.T.Fatalf("init: error %d", code)
	}
	return &kafkatest.TxnClient{Client: c, TransactionalID: id, Version2: true, Producer: batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}}, resp
}

// describedTxn is the id as DescribeTransactions shows it.
func describedTxn(c *kafkatest.Client, id string) kmsg.DescribeTransactionsResponseTransactionState {
	c.T.Helper()
	r := kmsg.NewPtrDescribeTransactionsRequest()
	r.TransactionalIDs = []string{id}
	return kafkatest.Do[*kmsg.DescribeTransactionsResponse](c, 0, r).TransactionStates[0]
}

// TestPreparedTransaction: a transaction that was prepared outlives its client and two kills of the broker, and is
// committed, or aborted, by the client after the next.
func TestPreparedTransaction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, commit := range []bool{true, false} {
			dir := t.TempDir()
			b, c := brokertest.StartTxns(t, dir, kafkatest.TwoPhaseSetting, "true")
			c.AutoCreate("out")
			first, resp := initTwoPhaseOn(c, "t", false)
			if resp.OngoingTxnProducerID != -1 || resp.OngoingTxnProducerEpoch != -1 {
				t.Errorf("a new id: %+v", resp)
			}
			if got := first.Write(12, "out", 0, "a"); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			var last *kafkatest.TxnClient
			for round := range int16(2) {
				b.Kill()
				b, c = brokertest.StartTxns(t, dir, kafkatest.TwoPhaseSetting, "true")
				before := last
				if last, resp = initTwoPhaseOn(c, "t", true); resp.OngoingTxnProducerID != first.Producer.ID || resp.OngoingTxnProducerEpoch != first.Producer.Epoch ||
					last.Producer.ID != first.Producer.ID || last.Producer.Epoch != first.Producer.Epoch+1+round {
					t.Fatalf("kept: %+v, the first was %+v", resp, first.Producer)
				}
				if d := describedTxn(c, "t"); d.State != "Ongoing" || d.TimeoutMillis != math.MaxInt32 || d.ProducerEpoch != first.Producer.Epoch {
					t.Errorf("described as %+v", d)
				}
				for _, old := range []*kafkatest.TxnClient{first, before} {
					if old == nil {
						continue
					}
					old.Client = c
					if got := old.Write(12, "out", 0, "zombie"); got != kerr.InvalidProducerEpoch.Code {
						t.Errorf("a client from before writes: error %d", got)
					}
					if got := old.End(!commit); got != kerr.ProducerFenced.Code {
						t.Errorf("a client from before ends it: error %d", got)
					}
				}
				if got := last.Write(12, "out", 0, "more"); got != kerr.InvalidTxnState.Code {
					t.Errorf("a write to a transaction that was kept: error %d", got)
				}
			}
			if got := b.LastStable("out", 0); got != 0 {
				t.Errorf("last stable offset is %d before the end", got)
			}
			epoch := last.Producer.Epoch
			if got := last.End(commit); got != 0 || last.Producer.Epoch != epoch+1 {
				t.Fatalf("end: error %d, %+v", got, last.Producer)
			}
			waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
			if got := last.Write(12, "out", 0, "b"); got != 0 {
				t.Errorf("write in the next transaction: error %d", got)
			}
			if got := last.End(true); got != 0 {
				t.Errorf("end of the next transaction: error %d", got)
			}
			waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 4) })
			checkOutcome(t, c, commit)
			b.Kill()
		}
	})
}

// checkOutcome reads what was committed.
func checkOutcome(t testing.TB, c *kafkatest.Client, commit bool) {
	t.Helper()
	var all []string
	aborted := 0
	for len(all) < 4 { // batches of several segments
		r := kafkatest.FetchRequest("out", 0, int64(len(all)), 0)
		r.IsolationLevel = 1
		got := kafkatest.Do[*kmsg.FetchResponse](c, 12, r).Topics[0].Partitions[0]
		more := kafkatest.Values(t, got.RecordBatches, int64(len(all)))
		if len(more) == 0 {
			t.Fatalf("nothing at offset %d: %+v", len(all), got)
		}
		all, aborted = append(all, more...), aborted+len(got.AbortedTransactions)
	}
	if all[0] != "a" || all[2] != "b" || (aborted == 0) != commit {
		t.Errorf("commit %v: records %q, %d aborted", commit, all, aborted)
	}
}

// TestTwoPhaseSetting: without it there is no version 6 and no transaction without timeout.
func TestTwoPhaseSetting(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for setting, want := range map[string]int16{"false": 5, "true": 6} {
			b := brokertest.Start(t, t.TempDir(), kafkatest.TwoPhaseSetting, setting)
			keys := kafkatest.Do[*kmsg.ApiVersionsResponse](b.Dial(), 0, kmsg.NewPtrApiVersionsRequest()).ApiKeys
			key := keys[slices.IndexFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == 22 })]
			if got := [2]int16{key.MinVersion, key.MaxVersion}; got != [2]int16{0, want} {
				t.Errorf("%s: versions %v", setting, got)
			}
		}
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		r := kafkatest.TwoPhaseInitRequest("t", false)
		r.Version = twophase.Version
		c.Send(r)
		if n, err := c.Conn.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("version 6 without the setting: %d bytes, %v", n, err)
		}
		reply := b.Handle(t.Context(), &wire.Request{Key: 22, Version: twophase.Version, Body: r, Wake: func() {}})
		var p wire.Payload
		reply.Body.Encode(&p, twophase.Version)
		if got := int16(binary.BigEndian.Uint16(p.Buf[4:])); got != kerr.TransactionalIDAuthorizationFailed.Code {
			t.Errorf("two-phase commit without the setting: error %d", got)
		}
	})
}
