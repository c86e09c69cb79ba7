package log

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/files/osfile"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// openTransactions lists the transactions that were open at a segment's base. The tier mark copies them from the
// producer snapshot, which operators may delete. Without either, a marker could not abort their remote records.
type openTransactions struct {
	at    int64
	first map[int64]int64 // the first offset, by producer id
}

func openAmong(entries []producer.Entry, at int64) openTransactions {
	open := openTransactions{at, map[int64]int64{}}
	for _, e := range entries {
		if e.TxnFirstOffset >= 0 {
			open.first[e.ProducerID] = e.TxnFirstOffset
		}
	}
	return open
}

// encode returns " AT ID FIRST ID FIRST ...", or nothing if no transaction was open.
func (o openTransactions) encode() []byte {
	if len(o.first) == 0 {
		return nil
	}
	b := fmt.Appendf(nil, " %d", o.at)
	for _, id := range slices.Sorted(maps.Keys(o.first)) {
		b = fmt.Appendf(b, " %d %d", id, o.first[id])
	}
	return b
}

func decodeOpenTransactions(text string) (open openTransactions, _ error) {
	var numbers []int64
	for field := range strings.FieldsSeq(text) {
		n, err := strconv.ParseUint(field, 10, 63)
		if err != nil {
			return open, fmt.Errorf("%.30q is not an offset or a producer id", field)
		}
		numbers = append(numbers, int64(n))
	}
	if len(numbers) < 2 {
		return open, nil
	}
	open = openTransactions{numbers[0], map[int64]int64{}}
	for pair := range slices.Chunk(numbers[1:], 2) {
		if len(pair) < 2 || pair[1] >= open.at {
			return open, fmt.Errorf("the transaction of producer %d has no first offset below %d", pair[0], open.at)
		}
		open.first[pair[0]] = pair[1]
	}
	return open, nil
}

// markOpenAt copies the open transactions of the snapshot at base into the tier mark. Log.files must be held.
func (l *Log) markOpenAt(base int64) error {
	entries, err := l.readSnapshot(base)
	m := *l.tierMark.Load()
	if m.open = openAmong(entries, base); err != nil || len(m.open.first) == 0 {
		return err
	}
	if err = l.setTierMark(&m); osfile.NoSpace(err) {
		return nil // the snapshot is durable, and only deleting frees space
	}
	return err
}

// restoreRemoteTransactions substitutes for a lost snapshot at the first segment. It reopens the transactions that
// began in the remote store, as far as the tier mark or the transaction indexes know them.
func (l *Log) restoreRemoteTransactions(state *producer.State, now int64) error {
	mark := l.tierMark.Load()
	if mark == nil || !l.hasRemoteOnly() {
		return nil
	}
	list := *l.list.Load()
	open := map[int64]producer.Entry{}
	add := func(id, first int64) {
		if first < list[0].base {
			open[id] = producer.Entry{
				ProducerID: id, LastSequence: -1, LastOffset: -1, CoordinatorEpoch: -1, TxnFirstOffset: first,
			}
		}
	}
	if mark.open.at >= list[0].base { // otherwise their markers may be remote too
		for id, first := range mark.open.first {
			add(id, first)
		}
	}
	for _, s := range list {
		index, err := vfs.ReadFile(l.fs, s.path(txnExt), math.MaxInt32)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for b := range slices.Chunk(index, txnEntrySize) {
			if a, err := decodeAborted(b); err == nil {
				add(a.ProducerID, a.FirstOffset)
			}
		}
	}
	state.Restore(slices.Collect(maps.Values(open)), list[0].base, now)
	return nil
}

// UndecidedBelow reports whether a transaction whose outcome is not known began below offset. Its first records
// may have left the log.
func (l *Log) UndecidedBelow(offset int64) bool { return l.firstUndecided() < offset }
