package fetch

import (
	"hash/maphash"
	"slices"
	"testing"
	"time"

	"gregor/log"
)

func TestRefetchesReportOnlyRecordsThatAreFetchedOverTime(t *testing.T) {
	r, l, now := &refetches{seed: maphash.MakeSeed()}, new(log.Log), time.Unix(1_700_000_000, 0)
	var reported []int
	for n := 1; n <= 20; n++ {
		for range 50 { // consumers that read together count once
			if r.note(l, 7, now) {
				reported = append(reported, n)
			}
		}
		for other := int64(0); n > 1 && other < 2*refetchSlots; other++ { // healthy consumers fill every slot
			if r.note(l, int64(n)<<32+other, now) {
				t.Fatal("records that were sent once are reported")
			}
		}
		now = now.Add(time.Second)
	}
	if !slices.Equal(reported, []int{3, 19}) {
		t.Errorf("reported at the fetches %v", reported)
	}
	if n := testing.AllocsPerRun(100, func() { r.note(l, 8, now) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
