package stats

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"gregor/cmd/gregor/internal/client/inventory"
)

func TestARateIsUnknownIfAPartitionsPartIs(t *testing.T) {
	at := func(second int64, partitions ...inventory.Partition) sample {
		return sample{time.Unix(second, 0), []inventory.Topic{{Name: "orders", Partitions: partitions}}}
	}
	log := func(end int64, size inventory.Size) inventory.Partition {
		return inventory.Partition{End: &end, Bytes: &size}
	}
	withoutSize := func(end int64) inventory.Partition { return inventory.Partition{End: &end} }
	for name, test := range map[string]struct {
		from, to sample
		want     rate
	}{
		"one partition grows, one loses a segment, one is new": {
			at(0, log(10, 100), log(5, 900)), at(2, log(30, 300), log(7, 20), log(50, 500)), rate{new(11.0), new(100.0)},
		},
		"the sizes are hidden":    {at(0, withoutSize(10)), at(2, withoutSize(30)), rate{Records: new(10.0)}},
		"a partition was offline": {at(0, log(1, 1), inventory.Partition{}), at(2, log(1, 1), log(50, 500)), rate{}},
	} {
		got := between(test.from, test.to)
		if !reflect.DeepEqual(got.rate, test.want) || !reflect.DeepEqual(got.Topics, []topicRate{{"orders", test.want}}) {
			text, _ := json.Marshal(got)
			t.Errorf("%s: got %s", name, text)
		}
	}
}
