package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/fetch"
	"gregor/cmd/gregor/internal/client/inventory"
	"gregor/log/skipped"
)

const retryInterval = 100 * time.Millisecond

// Cluster is a connection, and the state that some topics had when it was made.
type Cluster struct {
	ID    string
	Admin *kadm.Client
	// Topics lacks those that do not exist.
	Topics map[string][]*Partition

	name    string // for errors
	options *connect.Options
	client  *kgo.Client
}

// Partition is a partition of one cluster.
type Partition struct {
	Topic      string
	Index      int32
	Start, End int64
	Skips      skipped.Ranges

	cluster       *Cluster
	topicID       [16]byte
	leader        int32 // -1 after a failure
	stable        int64 // the last stable offset
	compacted     bool
	maxBatchBytes int
}

func (p *Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Connect connects, and describes at least one topic.
func Connect(ctx context.Context, name string, options *connect.Options, topics []string) (*Cluster, error) {
	client, err := options.Client(ctx, kgo.MetadataMinAge(retryInterval))
	if err != nil {
		return nil, err
	}
	c := &Cluster{Admin: kadm.NewClient(client), name: name, options: options, client: client}
	err = c.Do(ctx, "reading the cluster id", func(ctx context.Context) error {
		metadata, err := c.Admin.BrokerMetadata(ctx)
		c.ID = metadata.Cluster
		return err
	})
	if err == nil {
		c.Topics, err = c.Describe(ctx, topics)
	}
	if err != nil {
		client.Close()
		return nil, err
	}
	return c, nil
}

// Close closes the connection.
func (c *Cluster) Close() { c.client.Close() }

// Do repeats a request within --timeout while its error may pass. The error names the action and the cluster.
func (c *Cluster) Do(ctx context.Context, action string, request func(context.Context) error) error {
	ctx, cancel := c.options.WithTimeout(ctx)
	defer cancel()
	for {
		err := request(ctx)
		if err == nil {
			return nil
		}
		if mayPass(err) {
			select {
			case <-time.After(retryInterval):
				continue
			case <-ctx.Done():
			}
		}
		return fmt.Errorf("%s in %s: %w", action, c.name, c.options.Explain(err))
	}
}

func mayPass(err error) bool {
	return kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err) || errors.Is(err, io.EOF) ||
		errors.Is(err, kerr.ConcurrentTransactions) || errors.Is(err, fetch.ErrPending) || errors.As(err, new(*net.OpError))
}

// Describe returns the present state of those of the topics that exist.
func (c *Cluster) Describe(ctx context.Context, topics []string) (found map[string][]*Partition, err error) {
	err = c.Do(ctx, "describing the topics", func(ctx context.Context) error {
		metadata, err := c.Admin.Metadata(ctx, topics...)
		found = map[string][]*Partition{}
		for name, t := range metadata.Topics {
			if t.Err != nil && !errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
				return fmt.Errorf("%q: %w", name, t.Err)
			}
			for i := range int32(len(t.Partitions)) {
				p := &Partition{Topic: name, Index: i, cluster: c, topicID: t.ID, leader: t.Partitions[i].Leader}
				found[name] = append(found[name], p)
			}
		}
		if err != nil || len(found) == 0 {
			return err
		}
		return cmp.Or(c.readOffsets(ctx, found), c.readSettings(ctx, found))
	})
	return found, err
}

func (c *Cluster) readOffsets(ctx context.Context, topics map[string][]*Partition) error {
	names := slices.Collect(maps.Keys(topics))
	starts, startErr := c.Admin.ListStartOffsets(ctx, names...)
	ends, endErr := c.Admin.ListEndOffsets(ctx, names...)
	stable, stableErr := c.Admin.ListCommittedOffsets(ctx, names...)
	skips := inventory.Skips(ctx, c.client, ends)
	for name, partitions := range topics {
		for _, p := range partitions {
			p.Start, p.End, p.stable = starts[name][p.Index].Offset, ends[name][p.Index].Offset, stable[name][p.Index].Offset
			p.Skips = skips[kadm.Partition{Topic: name, Partition: p.Index}]
		}
	}
	return cmp.Or(startErr, endErr, stableErr, starts.Error(), ends.Error(), stable.Error())
}

func (c *Cluster) readSettings(ctx context.Context, topics map[string][]*Partition) error {
	described, err := c.Admin.DescribeTopicConfigs(ctx, slices.Collect(maps.Keys(topics))...)
	for _, t := range described {
		settings := map[string]string{}
		for _, setting := range t.Configs {
			settings[setting.Key] = setting.MaybeValue()
		}
		for _, p := range topics[t.Name] {
			p.compacted = strings.Contains(settings["cleanup.policy"], "compact")
			p.maxBatchBytes, _ = strconv.Atoi(settings["max.message.bytes"]) // 0 if the cluster does not tell
		}
		err = cmp.Or(err, t.Err)
	}
	return err
}

// askLeader is Do for a request to the partition's leader.
func (p *Partition) askLeader(ctx context.Context, verb string, request func(context.Context, *kgo.Broker) error) error {
	return p.cluster.Do(ctx, verb+" "+p.String(), func(ctx context.Context) error {
		if p.leader < 0 {
			metadata, err := p.cluster.Admin.Metadata(ctx, p.Topic)
			detail, ok := metadata.Topics[p.Topic].Partitions[p.Index]
			if !ok || detail.Leader < 0 {
				return cmp.Or[error](err, metadata.Topics[p.Topic].Err, kerr.LeaderNotAvailable)
			}
			p.leader = detail.Leader
		}
		err := request(ctx, p.cluster.client.Broker(int(p.leader)))
		if err != nil {
			p.leader = -1
		}
		return err
	})
}
