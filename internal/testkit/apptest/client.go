package apptest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/protocol"
)

// Operator returns a client with all rights, which the caller must close.
func (a *App) Operator(c Cluster) *kgo.Client {
	return connect(append(a.operatorOptions(c), asGregor()))
}

func (a *App) operatorOptions(c Cluster) []kgo.Opt {
	byName := kgo.MaxVersions(versionsUpTo(kmsg.Fetch, 12)) // later versions name topics by id
	seeds := kgo.SeedBrokers(c.OperatorServers...)
	return append(a.commonOptions(), seeds, kgo.Dialer(a.options.Dial), byName, kgo.SASL(c.OperatorLogin...))
}

// asGregor lets a client ask questions. A broker that is cut off does not turn such a client away, and may describe
// itself as the only broker, which the client then never leaves. So clients that read or write go without it.
func asGregor() kgo.Opt { return kgo.SoftwareNameAndVersion(protocol.SoftwareName, "test") }

func (p *process) newClient(name string, more ...kgo.Opt) *kgo.Client {
	return connect(p.clientOptions(name, more...))
}

func connect(options []kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(options...)
	if err != nil {
		panic(err) // only wrong options fail
	}
	return client
}

func (a *App) commonOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.MaxVersions(versionsUpTo(protocol.QuestionKey, 0)),
		kgo.MetadataMinAge(a.options.Pace),
		kgo.DisableClientMetrics(),
	}
}

func (p *process) clientOptions(name string, more ...kgo.Opt) []kgo.Opt {
	return slices.Concat(p.commonOptions(), []kgo.Opt{
		kgo.WithContext(p.alive),
		kgo.ClientID(name),
		kgo.SeedBrokers(*p.servers.Load()...),
		kgo.Dialer(p.dial),
		kgo.SASL(scram.Auth{User: User, Pass: password}.AsSha256Mechanism()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
		kgo.FetchMaxWait(p.options.heartbeatInterval()),
	}, more)
}

// versionsUpTo returns the newest versions of all requests that the application sends, except for one key.
func versionsUpTo(key kmsg.Key, version int16) *kversion.Versions {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(protocol.QuestionKey, 0)
	versions.SetMaxKeyVersion(kmsg.StreamsGroupHeartbeat.Int16(), 0)
	versions.SetMaxKeyVersion(key.Int16(), version)
	return versions
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := p.options.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	random := rand.New(rand.NewPCG(p.options.Seed, p.dials.Add(1)))
	return droppingConn{conn, &p.dropping, random}, nil
}

// droppingConn can break after the broker has acted on a request.
type droppingConn struct {
	net.Conn
	dropping *atomic.Bool
	random   *rand.Rand
}

func (c droppingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.dropping.Load() && c.random.IntN(20) == 0 {
		_ = c.Close()
		return 0, io.EOF
	}
	return n, err
}

// Ask puts one of gregor's own questions to any broker, through a client from [App.Operator].
func Ask[Out any](ctx context.Context, client *kgo.Client, question string, parameters any) (answer Out, err error) {
	body, err := json.Marshal(parameters)
	if err != nil {
		return answer, err
	}
	response, err := client.Request(ctx, &protocol.QuestionRequest{Name: question, Body: body})
	if err != nil {
		return answer, err
	}
	resp := response.(*protocol.QuestionResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return answer, fmt.Errorf("%s: %w", resp.ErrorMessage, err)
	}
	err = json.Unmarshal(resp.Body, &answer)
	return answer, err
}

// poll returns the next records, or none if it is time for the caller's other duties.
func (p *process) poll(name string, client *kgo.Client) []*kgo.Record {
	ctx, cancel := context.WithTimeout(p.working, p.options.heartbeatInterval())
	defer cancel()
	fetches := client.PollFetches(ctx)
	if ctx.Err() == nil {
		p.report(name, fetches.Err())
	}
	return fetches.Records()
}

// read returns the committed records and the markers of a topic, one partition after the other.
func (c *check) read(ctx context.Context, topic string) (records []*kgo.Record, err error) {
	described, err := describe(ctx, c.operator, topic)
	if err != nil {
		return nil, err
	}
	if c.alreadyRead == nil {
		c.alreadyRead = map[string][]*kgo.Record{}
	}
	for _, partition := range described {
		name := fmt.Sprint(topic, "-", partition.Partition)
		var known []*kgo.Record
		var from int64
		// Compaction changes the old records of the table, and keeps them few.
		if earlier := c.alreadyRead[name]; c.onlyNew && topic != Table && len(earlier) > 0 {
			known, from = earlier, earlier[len(earlier)-1].Offset+1
		}
		more, err := readPartition(ctx, c.operator.Broker(int(partition.Leader)), topic, partition.Partition, from)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
		c.alreadyRead[name] = append(known, more...)
		records = append(records, c.alreadyRead[name]...)
	}
	return records, nil
}

func describe(ctx context.Context, client *kgo.Client, topic string) ([]kmsg.MetadataResponseTopicPartition, error) {
	req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", topic, err)
	}
	return resp.Topics[0].Partitions, nil
}

// readPartition reads from an offset to the end. The application's records never expire, so 0 is the start.
func readPartition(ctx context.Context, leader *kgo.Broker, topic string, index int32, from int64) ([]*kgo.Record, error) {
	var records []*kgo.Record
	position := kgo.ProcessFetchPartitionOpts{
		Topic: topic, Partition: index, Offset: from, IsolationLevel: kgo.ReadCommitted(), KeepControlRecords: true,
	}
	for {
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = index, position.Offset, 8<<20
		req := kmsg.NewPtrFetchRequest()
		req.IsolationLevel, req.MaxWaitMillis = 1, int32(time.Second.Milliseconds())
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		resp, err := req.RequestWith(ctx, leader)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			return nil, err
		}
		got, next := kgo.ProcessFetchPartition(position, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		records = append(records, got.Records...)
		switch {
		case got.Err != nil:
			return nil, fmt.Errorf("at offset %d: %w", position.Offset, got.Err)
		case next >= got.HighWatermark:
			return records, nil
		case next == position.Offset:
			return nil, fmt.Errorf("no records from offset %d to %d; the last stable offset is %d",
				next, got.HighWatermark, got.LastStableOffset)
		}
		position.Offset = next
	}
}

func isMarker(r *kgo.Record) bool { return r.Attrs.IsControl() }

func header(r *kgo.Record, key string) string {
	for _, h := range r.Headers {
		if h.Key == key {
			return string(h.Value)
		}
	}
	return ""
}
