package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
)

// lateLocator learns of the leader, broker 7, at a given time.
type lateLocator struct {
	Locator
	informed time.Time
}

func (l lateLocator) LeaderFor(string, *cluster.Snapshot) (int32, error) {
	if time.Now().Before(l.informed) {
		return -1, kerr.CoordinatorNotAvailable
	}
	return 7, nil
}

func TestFinderWaitsOnlyWhileTheBrokerStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		f := &Finder{Cluster: new(cluster.Cache), StartingUntil: began.Add(3 * time.Second)}
		if id, err := f.leader(t.Context(), lateLocator{informed: began.Add(time.Second)}, "key"); id != 7 || err != nil {
			t.Errorf("while starting: got %d, %v", id, err)
		}
		_, err := f.leader(t.Context(), lateLocator{informed: began.Add(time.Hour)}, "key")
		if err == nil || !time.Now().Equal(f.StartingUntil) {
			t.Errorf("without a leader: got %v after %v", err, time.Since(began))
		}
	})
}
