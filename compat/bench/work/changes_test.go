package work

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestGapsKeepTheLongest(t *testing.T) {
	var g gaps
	start := time.Now()
	for _, at := range []time.Duration{0, 1, 8, 10} {
		g.add(start.Add(at * time.Second))
	}
	if got := time.Duration(g.longest.Load()); got != 7*time.Second {
		t.Errorf("the longest gap is %v, want 7s", got)
	}
}

func TestChangesIgnoreTheOrderOfTheISR(t *testing.T) {
	var seen changes
	add := func(epoch int32, isr ...int32) {
		seen.add([]kmsg.MetadataResponseTopicPartition{{LeaderEpoch: epoch, ISR: isr}})
	}
	add(4, 1, 2, 3)
	add(4, 3, 2, 1)
	add(6, 2, 3)
	if seen.epochs != 2 || seen.isr != 1 {
		t.Errorf("%d epochs and %d ISR changes, want 2 and 1", seen.epochs, seen.isr)
	}
}
