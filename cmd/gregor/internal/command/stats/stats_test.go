package stats

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/cmd/gregor/internal/clitest"
)

func TestViews(t *testing.T) {
	b := clitest.StartBroker(t)
	b.CreateTopic("empty", 1)
	b.CreateTopic("orders", 2)
	b.Produce(&kgo.Record{Topic: "orders", Partition: 1})
	command := b.Command(Command)
	command.Prints(`"topics":2,"partitions":3,"records":1,"bytes":68,"groups":0`, "--format", "json")
	command.Prints("orders 2 1 1 68B\nempty", "topics")
	command.Prints("SIZE\norders 0 0 0 0 0B\norders 1 0 1 1 68B\n", "offsets", "orders")
	command.Prints("0.0 records/s 0B/s (total)", "live", "-n", "1", "--interval", "100ms")
	command.Fails("at least 100ms", "live", "--interval", "0")
	command.Fails("did you mean offsets?", "ofsets")
}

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
