package produce

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/keyhash"
)

// Settings say where and how a [Sender] writes.
type Settings struct {
	Topic  string
	Linger time.Duration // how long a batch waits for more records
	// NoIdempotence writes without a producer id, whatever the acks are.
	NoIdempotence bool

	acks, compression string
	manualPartitions  bool // each record names its partition
	partitioner       keyhash.Hash
}

// AddFlags adds --acks and --compression to c, and sets the defaults.
func (s *Settings) AddFlags(c *cobra.Command) {
	s.Linger = 5 * time.Millisecond // the default of the Java client
	f := c.Flags()
	f.StringVar(&s.acks, "acks", "all", "who acknowledges a record: all (the in-sync replicas) or 1 (the leader)")
	f.StringVarP(&s.compression, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	for flag, values := range map[string][]string{
		"acks":        {"all", "1"},
		"compression": {"none", "gzip", "snappy", "lz4", "zstd"},
	} {
		_ = c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
	}
}

// ToPartitions returns the default settings for records that name their partitions, and do no harm if they are
// written twice.
func ToPartitions(topic string) Settings {
	return Settings{Topic: topic, acks: "all", compression: "none", manualPartitions: true, NoIdempotence: true}
}

func (s *Settings) clientOptions(hasher kgo.PartitionerHasher) ([]kgo.Opt, error) {
	codec, ok := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}[s.compression]
	if !ok {
		return nil, fmt.Errorf("--compression %q must be none, gzip, snappy, lz4 or zstd", s.compression)
	}
	opts := []kgo.Opt{
		kgo.DefaultProduceTopic(s.Topic),
		kgo.ProducerBatchCompression(codec),
		kgo.ProducerLinger(s.Linger),
		kgo.MaxBufferedRecords(chunkCount * chunkRecords),
		kgo.MaxBufferedBytes(maxBatchBytes),
		kgo.MetadataMinAge(retryInterval),
		kgo.StopProducerOnDataLossDetected(),
	}
	if s.NoIdempotence {
		opts = append(opts, kgo.DisableIdempotentWrite())
	}
	if s.manualPartitions {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	} else {
		const adaptive, byKey = true, true // as in the library's default
		opts = append(opts, kgo.RecordPartitioner(kgo.UniformBytesPartitioner(64<<10, adaptive, byKey, hasher)))
	}
	switch s.acks {
	case "all", "-1":
		return opts, nil
	case "1":
		return append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()), nil
	}
	return nil, fmt.Errorf("--acks %q must be all or 1, since success means that every record was acknowledged", s.acks)
}
