package log

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"

	"gregor/internal/files/textfile"
	"gregor/internal/invariants"
	"gregor/log/batch"
)

// maxEpochFile limits the checkpoint in bytes. It allows far more leader changes than any partition sees.
const maxEpochFile = 16 << 20

// epochList is Kafka's leader epoch cache: epochs and their start offsets, both ascending. It is immutable.
type epochList []EpochStart

// assign adds an epoch that begins at start, and reports whether the list changed. Epochs that begin at or after start
// have no records, and are dropped. An epoch that is not the newest changes nothing.
func (list epochList) assign(epoch int32, start int64) (epochList, bool) {
	if epoch < 0 || len(list) > 0 && list[len(list)-1].Epoch >= epoch {
		return list, false
	}
	kept := list.truncateEnd(start)
	return append(slices.Clip(kept), EpochStart{Epoch: epoch, Start: start}), true
}

// follow returns the list updated with e, the newest batch so far. A newer epoch that begins at or before e's last
// offset belongs to a truncated history, and is dropped.
func (list epochList) follow(e *batch.Entry) epochList {
	if n := len(list); e.LeaderEpoch < 0 || n > 0 && list[n-1].Epoch == e.LeaderEpoch {
		return list
	}
	newer := sort.Search(len(list), func(i int) bool { return list[i].Epoch > e.LeaderEpoch })
	if newer < len(list) && list[newer].Start <= e.LastOffset {
		list = list[:newer]
	}
	list, _ = list.assign(e.LeaderEpoch, e.BaseOffset)
	return list
}

// contradicts reports whether the list lacks the leader epoch of batch e, or gives its offsets a different one.
func (list epochList) contradicts(e *batch.Entry) bool {
	first, known := list.at(e.BaseOffset)
	last, _ := list.at(e.LastOffset)
	return e.LeaderEpoch >= 0 && (!known || first != e.LeaderEpoch || last != e.LeaderEpoch)
}

// truncateEnd drops the epochs that begin at or after end.
func (list epochList) truncateEnd(end int64) epochList {
	return list[:sort.Search(len(list), func(i int) bool { return list[i].Start >= end })]
}

// first returns the index of the epoch that holds start, or 0.
func (list epochList) first(start int64) int {
	return max(0, sort.Search(len(list), func(i int) bool { return list[i].Start > start })-1)
}

// truncateStart drops the epochs that end at or below start, and makes the epoch that holds start begin there.
func (list epochList) truncateStart(start int64) epochList {
	if len(list) == 0 || list[0].Start >= start {
		return list
	}
	kept := slices.Clone(list[list.first(start):])
	kept[0].Start = max(kept[0].Start, start)
	return kept
}

// end answers OffsetForLeaderEpoch for a log of the offsets [logStart, logEnd).
func (list epochList) end(epoch int32, logStart, logEnd int64) (floor int32, end int64, ok bool) {
	if epoch < 0 || len(list) == 0 {
		return -1, -1, false
	}
	list = list[list.first(logStart):]
	next := sort.Search(len(list), func(i int) bool { return list[i].Epoch > epoch })
	switch newest := list[len(list)-1].Epoch; {
	case epoch == newest:
		return epoch, logEnd, true
	case epoch > newest:
		return -1, -1, false
	case next == 0:
		// The epoch is older than all known ones, so the replicas agree on nothing from the first known epoch on.
		return epoch, max(list[0].Start, logStart), true
	}
	return list[next-1].Epoch, list[next].Start, true
}

// encode returns Kafka's leader-epoch-checkpoint: the version, the count, then one line for each epoch.
func (list epochList) encode() []byte {
	b := strconv.AppendInt([]byte("0\n"), int64(len(list)), 10)
	b = append(b, '\n')
	for _, e := range list {
		b = strconv.AppendInt(b, int64(e.Epoch), 10)
		b = append(b, ' ')
		b = strconv.AppendInt(b, e.Start, 10)
		b = append(b, '\n')
	}
	return b
}

var errEpochFile = errors.New("not a leader epoch checkpoint")

func decodeEpochs(b []byte) (epochList, error) {
	text, err := textfile.Decode(b)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errEpochFile, err)
	}
	if !strings.HasSuffix(text, "\n") {
		return nil, fmt.Errorf("%w: the last line has no end", errEpochFile) // a torn line could still parse
	}
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if len(lines) < 2 || lines[0] != "0" {
		return nil, fmt.Errorf("%w: no version 0", errEpochFile)
	}
	if count, err := strconv.Atoi(lines[1]); err != nil || count != len(lines)-2 {
		return nil, fmt.Errorf("%w: %d lines, count is %.20q", errEpochFile, len(lines)-2, lines[1])
	}
	list := make(epochList, 0, len(lines)-2)
	for _, line := range lines[2:] {
		left, right, _ := strings.Cut(line, " ")
		epoch, err1 := strconv.ParseInt(left, 10, 32)
		start, err2 := strconv.ParseInt(right, 10, 64)
		if err1 != nil || err2 != nil || epoch < 0 || start < 0 {
			return nil, fmt.Errorf("%w: line %.60q", errEpochFile, line)
		}
		if n := len(list); n > 0 && (list[n-1].Epoch >= int32(epoch) || list[n-1].Start >= start) {
			return nil, fmt.Errorf("%w: line %.60q does not ascend", errEpochFile, line)
		}
		list = append(list, EpochStart{Epoch: int32(epoch), Start: start})
	}
	return list, nil
}

// Epochs returns the leader epochs in ascending order. The first ones may end below the log start.
func (l *Log) Epochs() []EpochStart { return append([]EpochStart(nil), l.epochs()...) }

// assignEpoch records that offsets from start on are written under epoch, unless that is not newer than the latest. The
// entry becomes durable before any record of the epoch does. Log.mu must be held.
func (l *Log) assignEpoch(epoch int32, start int64) error {
	before := l.epochs()
	list, changed := before.assign(epoch, start)
	if !changed && !l.epochsAhead {
		return nil
	}
	err := l.setEpochs(list)
	if invariants.Enabled && err == nil {
		l.assertEpochAssigned(before, epoch, start)
	}
	return err
}

// setEpochs publishes list and writes the checkpoint. Log.mu must be held.
//
// The next sync covers the file and the directory before records of the new epoch count as durable. If a crash leaves
// an older checkpoint, the missing epochs are above the recovery point, and recovery finds them in the batches. If it
// leaves none or an empty one, recovery reads all batches.
func (l *Log) setEpochs(list epochList) error {
	if !l.epochsAhead && slices.Equal(list, l.epochs()) {
		return nil
	}
	if err := l.writeEpochs(list); err != nil {
		return l.storageFailed(fmt.Errorf("writing the leader epochs: %w", err))
	}
	l.setEpochsInMemory(list)
	l.epochsAhead = false
	return nil
}

// setEpochsInMemory publishes list and leaves the checkpoint to the next append. That is enough for a change of the
// epochs at the log end, which Open drops. Log.mu must be held.
func (l *Log) setEpochsInMemory(list epochList) {
	if invariants.Enabled {
		l.assertEpochs(list)
	}
	l.epochsNow.Store(&list)
	l.epochsAhead = true
}

func (l *Log) writeEpochs(list epochList) error {
	if err := l.replaceFile(epochFile, list.encode()); err != nil {
		return err
	}
	l.needSync(&fileSync{l, epochFile})
	return nil
}

func (l *Log) epochs() epochList { return *l.epochsNow.Load() }

// LatestEpoch returns the newest leader epoch that has a start offset.
func (l *Log) LatestEpoch() (int32, bool) {
	list := l.epochs()
	if len(list) == 0 {
		return 0, false
	}
	return list[len(list)-1].Epoch, true
}

// EpochEnd answers OffsetForLeaderEpoch with the largest known epoch that is at most epoch, and its end offset. An
// epoch older than all known ones ends where the first of them starts. For a newer one, it returns -1, -1 and false.
func (l *Log) EpochEnd(epoch int32) (floor int32, end int64, ok bool) {
	return l.epochs().end(epoch, l.StartOffset(), l.EndOffset())
}
