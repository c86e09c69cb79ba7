package apptest

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The partitions of the ledger.
const debits, credits = 0, 1

const transactionTimeout = 30 * time.Second

// entry returns one side of the transfer for an order, whose amount is the number of the sale.
func (s sale) entry(side int32) *kgo.Record {
	amount := s
	if side == debits {
		amount = -s
	}
	r := s.record(Ledger, fmt.Append(nil, amount))
	r.Partition = side
	return r
}

// row returns what an order writes to the table. Half of a partition's orders have the same key, a quarter the next,
// and so on. Compaction therefore has much to remove, and must keep some very old records. One in five is a tombstone.
func (s sale) row() *kgo.Record {
	key := fmt.Appendf(nil, "%d/%d", s.partition(), bits.TrailingZeros64(uint64(s/partitions)))
	if s%5 == 0 {
		return &kgo.Record{Topic: Table, Key: key}
	}
	return &kgo.Record{Topic: Table, Key: key, Value: fmt.Append(nil, s)}
}

// runBank turns each order into a transfer, exactly once. It aborts one transaction in four.
func (p *process) runBank() error {
	session, err := kgo.NewGroupTransactSession(
		p.groupOptions(Bank, kgo.TransactionalID(Bank), kgo.TransactionTimeout(transactionTimeout))...)
	if err != nil {
		return err
	}
	defer session.Close()
	defer context.AfterFunc(p.alive, session.Close)() // nothing else ends the wait for a record in flight
	// This ends the transaction of an earlier life, whose offsets would hold the group up until its timeout.
	if _, _, err := session.Client().ProducerID(p.working); err != nil {
		return err
	}
	for random := p.random(); p.working.Err() == nil; {
		if orders := p.poll(Bank, session.Client()); len(orders) > 0 {
			if err := p.transfer(session, orders, random.IntN(4) > 0); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *process) transfer(session *kgo.GroupTransactSession, orders []*kgo.Record, commit bool) error {
	p.history.receive(Bank, orders)
	if err := session.Begin(); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, order := range orders {
		s := saleOf(order)
		records = append(records, s.entry(debits), s.entry(credits), s.row())
	}
	if err := session.ProduceSync(p.alive, records...).FirstErr(); err != nil {
		p.report(Bank, err)
		commit = false
	}
	p.hangIfAsked(Bank)
	committed, err := session.End(p.alive, kgo.TransactionEndTry(commit))
	if committed {
		p.history.noteAll(finished(Bank), orders)
	}
	return err
}

// transfersAreWhole requires one debit and one credit for each order and nothing else, so the sum is zero.
func (c *check) transfersAreWhole(ctx context.Context) error {
	entries, err := c.read(ctx, Ledger)
	if err != nil {
		return err
	}
	ordered := count(c.logs[Orders])
	booked := [...]map[sale]bool{debits: {}, credits: {}}
	for _, r := range slices.DeleteFunc(entries, isMarker) {
		s := saleOf(r)
		switch {
		case !slices.Equal(r.Value, s.entry(r.Partition).Value):
			return wrongf("%s has the amount %q", place(r), r.Value)
		case c.history.has(inDoubt(Ledger), s):
		case booked[r.Partition][s]:
			return wrongf("%s is booked twice", place(r))
		case ordered[s] == 0:
			return wrongf("%s has no order", place(r))
		}
		booked[r.Partition][s] = true
	}
	for _, r := range c.logs[Orders] {
		s := saleOf(r)
		if whole := booked[debits][s] && booked[credits][s]; !whole && !c.history.has(inDoubt(Ledger), s) {
			return fmt.Errorf("%s: debited is %t, and credited is %t", place(r), booked[debits][s], booked[credits][s])
		}
	}
	return nil
}

func (c *check) tableHasLastValues(ctx context.Context) error {
	rows, err := c.read(ctx, Table)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, isMarker)
	got := map[string]string{}
	for _, r := range rows {
		got[string(r.Key)] = string(r.Value)
	}
	lastWriters := map[string]sale{}
	for _, s := range slices.Concat(c.history.all(written(Orders)), c.history.all(inDoubt(Table))) {
		key := string(s.row().Key)
		lastWriters[key] = max(lastWriters[key], s)
	}
	for key, s := range lastWriters {
		if want := string(s.row().Value); got[key] != want && !c.history.has(inDoubt(Table), s) {
			return fmt.Errorf("key %s has the value %q, but sale %d has written %q", key, got[key], s, want)
		}
		delete(got, key)
	}
	if len(got) > 0 {
		return wrongf("no order has written %v", got)
	}
	c.totals.Compacted = len(c.logs[Orders]) - len(rows)
	return nil
}
