package stats

import (
	"slices"
	"testing"
	"time"

	"gregor/cmd/gregor/internal/client/inventory"
)

func TestRatesSkipWhatCannotBeCompared(t *testing.T) {
	at := func(second int64, partitions ...inventory.Partition) sample {
		return sample{time.Unix(second, 0), []inventory.Topic{{Name: "orders", Partitions: partitions}}}
	}
	log := func(end int64, size inventory.Size) inventory.Partition {
		return inventory.Partition{End: &end, Bytes: &size}
	}
	// The partitions: one grows, one loses a segment, one was offline, one is new.
	got := between(
		at(0, log(10, 100), log(5, 900), inventory.Partition{}),
		at(2, log(30, 300), log(7, 20), log(50, 500), log(50, 500)),
	)
	if want := (rate{Records: 11, Bytes: 100}); got.rate != want || !slices.Equal(got.Topics, []topicRate{{"orders", want}}) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
