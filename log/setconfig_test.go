package log

import "testing"

// TestStricterFlushSyncsWhatIsThere: with flush.messages back at 1 nothing stays unsynced until somebody writes again.
func TestStricterFlushSyncsWhatIsThere(t *testing.T) {
	o := options(newFS(t))
	told := &toldSources{}
	o.Committer = Committer{Dirty: told.Dirty}
	o.Config.FlushMessages = 1000
	l := mustOpen(t, o)
	must(t, l.Flush())
	fill(t, l, 5)
	told.sources = nil
	l.flush.dirty = false
	l.SetConfig(Config{})
	for _, s := range told.sources {
		if target, ok := s.BeginSync(); ok {
			s.EndSync(target, syncAll(target.Files))
		}
	}
	if l.RecoveryPoint() != l.EndOffset() {
		t.Errorf("durable up to %d of %d", l.RecoveryPoint(), l.EndOffset())
	}
	must(t, l.Close())
}
