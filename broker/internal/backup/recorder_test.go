package backup

import "testing"

// A handover changes the metadata and leaves partitions behind for a moment. Storing that after the last whole moment
// would make the restore of a cluster that has stopped cleanly ask for --accept-missing.
func TestControllerThatStopsStoresNoPartialMomentWithoutNewRecords(t *testing.T) {
	r := &recorder{Service: new(Service), last: &index{Tree: "an earlier tree"}}
	changedTree := new(cut)
	if !r.worthStoring(changedTree, false) {
		t.Error("a controller that serves leaves changes of the metadata out")
	}
	r.phase.Store(flushed)
	if r.worthStoring(changedTree, false) || r.worthStoring(changedTree, true) {
		t.Error("a partial moment follows the last one")
	}
	r.advanced = true
	if !r.worthStoring(changedTree, true) {
		t.Error("the last records of another node are left out")
	}
}
