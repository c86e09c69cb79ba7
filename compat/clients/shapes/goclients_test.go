package shapes

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// clientVariable names the Go client that this process is. The test binary starts itself, since a client may panic.
const clientVariable = "GREGOR_COMPAT_SHAPE_READER"

func TestMain(m *testing.M) {
	name := os.Getenv(clientVariable)
	if name == "" {
		os.Exit(m.Run())
	}
	failed := make(chan error)
	for _, arg := range os.Args[2:] {
		go func() { failed <- fmt.Errorf("%s: %w", arg, read(name, os.Args[1], arg)) }()
	}
	fmt.Println(<-failed)
	os.Exit(1)
}

func read(name, broker, arg string) error {
	topic, offset, _ := strings.Cut(arg, ":")
	from, err := strconv.ParseInt(offset, 10, 64)
	if err != nil {
		return err
	}
	switch name {
	case "franz-go":
		return readFranz(broker, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(from)}}))
	case "franz-go worker": // with the limit of the manual's worker
		return readFranz(broker, kgo.ShareGroup(topic), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(10), kgo.ShareMaxRecordsStrict())
	case "kafka-go":
		return readKafkaGo(broker, topic, from)
	}
	config := sarama.NewConfig()
	if version, given := strings.CutPrefix(name, "sarama "); given {
		if config.Version, err = sarama.ParseKafkaVersion(version); err != nil {
			return err
		}
	}
	return readSarama(config, broker, topic, from)
}

func readFranz(broker string, options ...kgo.Opt) error {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(broker))...)
	for err == nil {
		fetches := client.PollFetches(context.Background())
		fetches.EachRecord(func(r *kgo.Record) { fmt.Println("record", r.Topic, r.Offset) })
		err = fetches.Err()
	}
	return err
}

func readKafkaGo(broker, topic string, from int64) error {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: []string{broker}, Topic: topic,
		ErrorLogger: kafka.LoggerFunc(func(format string, args ...any) { fmt.Printf(format+"\n", args...) }),
	})
	if err := reader.SetOffset(from); err != nil {
		return err
	}
	for {
		m, err := reader.ReadMessage(context.Background())
		if err != nil {
			return err
		}
		fmt.Println("record", topic, m.Offset)
	}
}

func readSarama(config *sarama.Config, broker, topic string, from int64) error {
	config.Consumer.Return.Errors = true
	consumer, err := sarama.NewConsumer([]string{broker}, config)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(topic, 0, from)
	if err != nil {
		return err
	}
	for {
		select {
		case m := <-partition.Messages():
			fmt.Println("record", topic, m.Offset)
		case err := <-partition.Errors():
			return err
		}
	}
}
