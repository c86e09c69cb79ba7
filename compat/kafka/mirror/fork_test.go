package mirror

import (
	"context"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"
)

// The Reader of kafka-go hands a transaction marker to the application as a record.
func TestKafkaGoReadsAcrossTheFork(t *testing.T) {
	source, _ := startGregors(t, 1)
	source.create(ordersTopic, 1)
	source.write(numbered(ordersTopic, "before", 5, 1))
	local, _ := startGregors(t, 1)
	local.link(source)
	reader := client{name: "kafka-go", consume: consumeWithKafkaGo}.join(local, ordersTopic)
	local.run("mirror", "failover")
	local.write(numbered(ordersTopic, "after", 5, 1)) // with the producer id and the sequences of the first five
	want := local.read(ordersTopic, 1, false)
	must(t, expectf(len(want) == 10, "the records are %v", want))
	reader.await(t, want)
}

func consumeWithKafkaGo(ctx context.Context, m *member) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: m.cluster.addrs, Topic: m.topic, MaxWait: 200 * time.Millisecond})
	for ctx.Err() == nil {
		if message, err := reader.ReadMessage(ctx); err == nil { // a lasting failure shows as missing records
			m.add(record{int32(message.Partition), message.Offset, string(message.Value)})
		}
	}
	return reader.Close()
}
