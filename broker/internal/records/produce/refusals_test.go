package produce

import "testing"

func TestRefusalsAreBoundedAndKeepTheNewest(t *testing.T) {
	r := refusals{sequences: map[uint64]int32{}}
	for hash := range uint64(2 * maxRefusals) {
		r.add(hash, 1)
		if want := min(int(hash)+1, maxRefusals); len(r.sequences) != want || r.sequences[hash] != 1 {
			t.Fatalf("there are %d entries, want %d with the newest", len(r.sequences), want)
		}
	}
}
