package log

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"gregor/log/producer"
	"gregor/log/vfs"
)

// holdUndecided keeps the last stable offset below the transactions whose markers may be among the missing offsets.
// Their records would otherwise count as committed, even if they were aborted. A replica only sets Loss.Undecided,
// because it is repaired before it serves.
func (r *recovery) holdUndecided() error {
	if len(r.Losses()) == 0 || r.replicated && !r.hadTransactions() {
		return nil
	}
	losses := slices.Clone(r.Losses())
	for i, m := range losses {
		if oldest := m.From <= r.StartOffset() && !r.hasRemoteOnly(); oldest || m.To == UnknownEnd {
			continue
		}
		if i > 0 && m.From <= losses[i-1].To {
			losses[i].Undecided = losses[i-1].Undecided
			continue
		}
		first, open, err := r.firstOpenAt(m.From)
		if _, damaged := errors.AsType[*CorruptError](err); damaged {
			first, open = r.StartOffset(), r.hadTransactions()
		} else if err != nil {
			return err
		}
		losses[i].Undecided = open
		if open && !r.replicated && first < r.undecided.Load() {
			note := fmt.Sprintf("; a transaction may have ended there, so read_committed consumers do not get offsets "+
				"from %d on", first)
			losses[i].Reason = strings.TrimSuffix(m.Reason, note) + note
			r.undecided.Store(first)
		}
	}
	r.losses.Store(&losses)
	return nil
}

// firstOpenRemotely bounds the open transactions of a log that has lost its oldest local segments, from offset on. The
// remote store may still have some of their records, but not the markers that follow.
func (r *recovery) firstOpenRemotely(offset int64) int64 {
	if mark := r.tierMark.Load(); mark != nil {
		for _, first := range mark.open.first {
			offset = min(offset, first)
		}
	}
	return max(offset, r.StartOffset())
}

// firstOpenAt returns the first offset of the oldest transaction that the batches below offset leave open.
func (r *recovery) firstOpenAt(offset int64) (first int64, open bool, err error) {
	before := &recovery{Log: r.Log, list: r.list[:r.list.find(offset-1)+1]}
	if len(before.list) == 0 {
		return r.firstOpenRemotely(offset), r.hasRemoteOnly(), nil
	}
	state, now := producer.New(math.MaxInt64), r.now().UnixMilli()
	from, err := r.stateBefore(state, before.list, now)
	if err != nil {
		return 0, false, err
	}
	err = before.entries(from, func(scan *scanner, file vfs.File) (bool, error) {
		if e := &scan.entry; e.Magic < 2 || e.BaseOffset < from || e.BaseOffset >= offset {
			return true, nil
		}
		_, err := r.replay(state, scan, file, now)
		return err == nil, err
	})
	state.SetHighWatermark(offset)
	first, open = state.FirstOpenOffset()
	return first, open, err
}
