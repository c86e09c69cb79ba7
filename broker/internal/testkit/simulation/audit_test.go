//go:build simulation

package simulation

import (
	"errors"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/skipped"
)

func TestALossExcusesOnlyAnEarlierTail(t *testing.T) {
	const skipped = skipped.MinOffsets
	repaired := time.Now().Add(-time.Minute)
	for _, test := range []struct {
		name    string
		missing []int
		synced  int64
		want    error
	}{
		{name: "the tail", missing: []int{1, 2}},
		{name: "the unsynced tail", missing: []int{2}, synced: 2},
		{name: "a synced record", missing: []int{1, 2}, synced: 2, want: ErrRecords},
		{name: "a hole", missing: []int{1}, want: ErrRecords},
		{name: "the head", missing: []int{0}, want: ErrRecords},
		{name: "a later record", missing: []int{2, 3}, want: ErrRecords},
	} {
		h := &history{partition: &partition{}, allowed: newAllowances(&watermarks{}, nil), setbacks: setbacks{safeBelow: test.synced}}
		seen := map[*entry][]sighting{}
		for i, offset := range []int64{0, 1, 2, skipped} {
			e := &entry{number: i, offset: offset, sent: repaired.Add(-time.Second)}
			if offset == skipped {
				e.sent = repaired.Add(time.Second)
			}
			h.entries = append(h.entries, e)
			seen[e] = []sighting{{offset: offset}}
		}
		for _, i := range test.missing {
			delete(seen, h.entries[i])
		}
		_, _, err := h.compare(reading{began: time.Now(), risks: ofUncleanElection, risksEnd: repaired}, seen)
		if !errors.Is(err, test.want) {
			t.Errorf("without %s: got %v, want %v", test.name, err, test.want)
		}
	}
}

func TestOnlyAnUncleanElectionBringsBackAnEarlierAttempt(t *testing.T) {
	const acknowledged = skipped.MinOffsets + 5
	for _, test := range []struct {
		name   string
		risks  risk
		offset int64
		want   error
	}{
		{name: "before the gap", risks: ofUncleanElection, offset: 5},
		{name: "behind the gap", risks: ofUncleanElection, offset: acknowledged - 1, want: ErrRecords},
		{name: "without such an election", risks: ofUnsyncedWrites, offset: 5, want: ErrRecords},
	} {
		e := &entry{offset: acknowledged}
		h := &history{partition: &partition{}, allowed: newAllowances(&watermarks{}, nil), entries: []*entry{e}}
		r := reading{journal: &journal{}, began: time.Now(), risks: test.risks, risksEnd: time.Now()}
		_, lost, err := h.compare(r, map[*entry][]sighting{e: {{offset: test.offset}}})
		if !errors.Is(err, test.want) || (err == nil && len(lost) != 1) {
			t.Errorf("%s: got %v and %d lost records, want %v", test.name, err, len(lost), test.want)
		}
	}
}

func TestAReplicaMayHaveErasedWhatAFailedTrimAskedFor(t *testing.T) {
	for _, test := range []struct {
		name             string
		requested, cutAt int64
		want             error
	}{
		{name: "a trim within the batch", requested: 2, cutAt: 2},
		{name: "a trim of the whole batch", requested: 3, cutAt: 3},
		{name: "a trim that it has missed", requested: 2, cutAt: 0},
		{name: "more than the trim", requested: 1, cutAt: 2, want: ErrRecords},
		{name: "no trim", requested: 0, cutAt: 2, want: ErrRecords},
	} {
		h := &history{
			partition: &partition{}, allowed: newAllowances(&watermarks{}, nil), lastOfKey: map[string]int{}, trimRequested: test.requested,
		}
		var builder batch.Builder
		builder.Reset(batch.Options{})
		for offset := range int64(3) {
			e, name := h.add("key", []byte("value"), visible)
			e.offset = offset
			builder.Append(0, []byte("key"), []byte("value"), name)
		}
		log, err := builder.Finish(nil)
		if err != nil {
			t.Fatal(err)
		}
		log, _, err = batch.CutBelow(log, test.cutAt)
		if err != nil {
			t.Fatal(err)
		}
		if err := h.checkReplica(log); !errors.Is(err, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, err, test.want)
		}
	}
}
