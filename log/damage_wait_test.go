package log

import "testing"

func TestTieringWaitsForMissingOffsets(t *testing.T) {
	p := newTieredLog(t)
	must(t, p.ReportLoss(Loss{From: 2, To: UnknownEnd}, Loss{From: 4, To: 6}))
	for offset := int64(2); offset < 7; offset++ {
		x, err := p.Log.Export(offset)
		if missing := offset == 4 || offset == 5; missing != (err != nil) {
			t.Fatalf("exporting offset %d: %v", offset, err)
		}
		if err == nil {
			must(t, x.Close())
		}
	}
	if start := p.offload(tieredLocal).LocalStart(); start != 4 {
		t.Errorf("the local log starts at %d, want 4", start)
	}
	must(t, p.AcceptLosses())
	if start := p.offload(tieredLocal).LocalStart(); start != tieredLocal {
		t.Errorf("the local log starts at %d after the loss was accepted", start)
	}
}
