package commit

import (
	"testing"
	"testing/synctest"
	"time"
)

// busyRound starts one round with a sync of each duration, and makes its sources dirty again.
func busyRound(c *Committer, took ...time.Duration) []*fakeSource {
	all := sources(len(took), func(i int) *fakeFile { return &fakeFile{took: took[i]} })
	markTogether(c, all)
	synctest.Wait()
	for _, s := range all {
		s.write(c)
	}
	return all
}

func wantDurableAfter(t *testing.T, d time.Duration, s *fakeSource, want int64) {
	t.Helper()
	time.Sleep(d) // in a synctest bubble
	synctest.Wait()
	if _, durable, _, _ := s.state(); durable != want {
		t.Errorf("%d writes are durable after another %v, want %d", durable, d, want)
	}
}

func TestBusySourcesStayInOneRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New("d", nil)
		defer c.Close()
		all := busyRound(c, 2*time.Millisecond, 3*time.Millisecond, 4*time.Millisecond)
		wantDurableAfter(t, 2*time.Millisecond, all[0], 1) // the result does not wait for the others
		wantDurableAfter(t, 6*time.Millisecond, all[2], 2)
		if st := c.Stats(); st.Rounds != 2 || st.Sources != 6 {
			t.Errorf("%d rounds with %d sources, want 2 with 6", st.Rounds, st.Sources)
		}
	})
}

func TestSlowSourceIsLeftBehindByItsRound(t *testing.T) {
	waits := map[time.Duration]time.Duration{time.Millisecond: patience * time.Millisecond, time.Second: maxExitWait}
	for took, wait := range waits {
		synctest.Test(t, func(t *testing.T) {
			c := New("d", nil)
			all := busyRound(c, took, time.Minute, time.Hour)
			wantDurableAfter(t, took+wait+took, all[0], 2)
			wantDurableAfter(t, 2*time.Minute, all[1], 2)
			c.Close()
			wantDurableAfter(t, 0, all[2], 2)
		})
	}
}
