package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
)

const (
	// fetchBytes limits a fetch response, and with it the memory that is used for each broker.
	fetchBytes = 2 << 20
	fetchWait  = 500 * time.Millisecond
)

// Selection says which records a [Reader] reads.
type Selection struct {
	Topics []string
	// Patterns add the topics whose names they match, except internal ones. Without To, that includes later topics.
	Patterns    []*regexp.Regexp
	Partitions  []string // of each topic: lists such as 0-3,7; nil for all
	Group       string
	From, To    changes.Position // without To, the Reader follows the topics
	Count       int64            // 0 for no limit
	Uncommitted bool             // include open and aborted transactions

	// ConsumerProtocol lets the broker assign the partitions of Group (KIP-848). It excludes To.
	ConsumerProtocol bool
	// GroupOptions replace the Reader's own choices as a member of Group, such as its balancers.
	GroupOptions []kgo.Opt
	// Share is a share group. Of the other fields, only Topics, Patterns, Count and Ack can be used with it.
	Share string
	Ack   Acknowledgement
}

// Reader reads a [Selection] once.
type Reader struct {
	Selection
	cluster  *connect.Options
	warnings io.Writer

	client *kgo.Client
	abort  context.CancelFunc // ends the requests of client
	// control has connections of its own, so that its requests do not queue behind a waiting fetch.
	control *kgo.Client
	admin   *kadm.Client

	firstTopics kadm.TopicDetails // as they were when client started

	topics   kadm.TopicDetails     // those that are being read
	from, to map[partitionID]int64 // to is nil when following
	expected int64                 // the offsets between them that can have a record
	cursors  cursors
	count    int64
	selected []*kgo.Record // reused between polls
	complete bool          // Run has written the whole selection

	checkedAt time.Time
	stall     stall
	refused   atomic.Pointer[error] // why the broker did not take an acknowledgement
}

// NewReader connects and turns the positions into offsets. The caller must call Run.
func NewReader(ctx context.Context, cluster *connect.Options, s Selection, warnings io.Writer) (*Reader, error) {
	control, err := cluster.Client(ctx, append(question.ClientOptions(), kgo.MetadataMinAge(idleAfter))...)
	if err != nil {
		return nil, err
	}
	r := &Reader{Selection: s, cluster: cluster, warnings: warnings, control: control, admin: kadm.NewClient(control)}
	r.cursors.next, r.checkedAt = map[partitionID]int64{}, time.Now()
	if err = r.resolve(ctx); err == nil {
		err = r.startClient(ctx)
	}
	if err != nil {
		control.Close()
		return nil, cluster.Explain(err)
	}
	return r, nil
}

func (r *Reader) resolve(ctx context.Context) error {
	ctx, cancel := r.cluster.WithTimeout(ctx)
	defer cancel()
	bounds, err := r.listBounds(ctx)
	for isLeaderChange(err) {
		cause := err // says more than the timeout that ends the last attempt
		<-time.After(idleAfter)
		if bounds, err = r.listBounds(ctx); err != nil && ctx.Err() != nil {
			return withReplicaAdvice(cause)
		}
	}
	if err != nil {
		return err
	}
	if err := r.checkMatches(); err != nil {
		return err
	}
	r.warnOfOffsetBeyond(bounds)
	if r.Share != "" {
		r.warnOfSkippedRecords(ctx, bounds)
		return r.checkShareGroup(ctx)
	}
	if r.from, err = r.offsetsAt(ctx, r.From, bounds); err == nil && r.To.IsSet() {
		r.to, err = r.offsetsAt(ctx, r.To, bounds)
	}
	for _, b := range bounds {
		partition := partitionID{b.Topic, b.Partition}
		r.expected += b.Skips.Count(r.from[partition], r.to[partition])
	}
	return err
}

func (r *Reader) offsetsAt(ctx context.Context, p changes.Position, bounds []changes.Partition) (map[partitionID]int64, error) {
	resolved, err := p.Resolve(ctx, admin.Transport{Client: r.control}, bounds)
	if err != nil {
		return nil, err
	}
	offsets := make(map[partitionID]int64, len(bounds))
	for i, b := range bounds {
		offsets[partitionID{b.Topic, b.Partition}] = resolved[i]
	}
	return offsets, nil
}

// warnOfOffsetBeyond explains why --from selects none of the present records. Partitions differ in length, so it is
// normal for an offset to lie beyond some of them.
func (r *Reader) warnOfOffsetBeyond(bounds []changes.Partition) {
	var end int64
	for _, b := range bounds {
		end = max(end, b.End)
	}
	if offset, ok := r.From.Offset(); ok && offset > end {
		r.warn(fmt.Errorf("--from %d is beyond the end of every selected partition, the longest of which ends at %d; "+
			"a number is an offset, so write a time as 2026-01-31T08:00", offset, end))
	}
}

// withReplicaAdvice explains an error that lasts while a new leader has too few in-sync replicas.
func withReplicaAdvice(err error) error {
	if errors.Is(err, kerr.OffsetNotAvailable) {
		return advice.Errorf("%w. The leader may be waiting for more in-sync replicas; see %s, or read the other "+
			"partitions with --partition", err, advice.Command("health"))
	}
	return err
}

// isLeaderChange reports an error that passes by itself, as is common right after a topic was created.
func isLeaderChange(err error) bool {
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.UnknownTopicOrPartition)
}

func (r *Reader) startClient(ctx context.Context) (err error) {
	lifetime, abort := context.WithCancel(context.WithoutCancel(ctx))
	opts := []kgo.Opt{
		kgo.WithContext(lifetime),
		kgo.WithPools(new(recordPool)),
		kgo.FetchMaxBytes(fetchBytes),
		kgo.FetchMaxPartitionBytes(fetchBytes),
		kgo.FetchMaxWait(fetchWait),
		kgo.MetadataMinAge(idleAfter),
		kgo.KeepRetryableFetchErrors(), // or it would retry CORRUPT_MESSAGE silently and without end
	}
	if r.Share != "" {
		opts = append(opts, r.shareOptions()...)
	} else {
		// Control records are kept because a partition may end with a transaction marker.
		opts = append(opts, kgo.FetchIsolationLevel(r.isolation()), kgo.KeepControlRecords())
	}
	if r.Group != "" {
		opts = append(opts, r.groupOptions()...)
	}
	if r.client, err = r.cluster.Client(ctx, opts...); err != nil {
		abort()
		return err
	}
	r.abort, r.firstTopics = abort, r.topics
	if r.groupName() == "" {
		r.addPartitions(r.from)
	}
	return nil
}

// groupName returns the group of any kind, or "".
func (s *Selection) groupName() string { return cmp.Or(s.Group, s.Share) }

// addPartitions begins to read partitions at the given offsets, without a group.
func (r *Reader) addPartitions(from map[partitionID]int64) {
	offsets := map[string]map[int32]kgo.Offset{}
	for partition, offset := range from {
		r.cursors.assign(partition.asMap())
		r.cursors.move(partition, offset)
		if offset >= r.end(partition) {
			continue
		}
		if offsets[partition.topic] == nil {
			offsets[partition.topic] = map[int32]kgo.Offset{}
		}
		offsets[partition.topic][partition.index] = kgo.NewOffset().At(offset)
	}
	if len(offsets) > 0 {
		r.client.AddConsumePartitions(offsets)
	}
}

func (r *Reader) isolation() kgo.IsolationLevel {
	if r.Uncommitted {
		return kgo.ReadUncommitted()
	}
	return kgo.ReadCommitted()
}

// Expected returns an upper bound of the number of records in a selection that has an end.
func (r *Reader) Expected() int64 {
	if r.Count > 0 {
		return min(r.expected, r.Count)
	}
	return r.expected
}

func (r *Reader) warn(err error) {
	fmt.Fprintln(r.warnings, "gregor: warning:", terminal.Escape(err.Error()))
}
