package recordview

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/recordmatch"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/protocol"
	"gregor/log/skipped"
)

// The limits of one step on one broker. A batch that has been begun is finished.
const (
	// MaxRecords is the most records that a page or a step of a search can have.
	MaxRecords = 1000
	// maxPackedRecords replaces MaxRecords if the records are packed. With short steps, large batches are read many
	// times.
	maxPackedRecords = 16 << 10
	// MaxPageBytes limits their keys, values and headers together. The first record may exceed it.
	MaxPageBytes = 4 << 20
	// MaxValueBytes is the longest value that can be read.
	MaxValueBytes = 32 << 20

	maxScanBytes = 1 << 30
	stepTime     = time.Second
)

// askStep reads from the partitions that one broker leads.
const askStep = relay.Question[stepRequest, stepResult]("records.step")

// askFilteredStep is askStep with a Filter. It has its own name, by which releases 0.7 and 0.8 ask.
const askFilteredStep = relay.Question[stepRequest, stepResult]("records.step.filtered")

// askShownKeyStep is askStep with a ShownKey, and has its own name for the same reason.
const askShownKeyStep = relay.Question[stepRequest, stepResult]("records.step.shown")

// askRangeStep is askStep with AnyKey, Before, Floor or Count. Releases 0.7 and 0.8 would ignore those, and do not know
// this name.
const askRangeStep = relay.Question[stepRequest, stepResult]("records.step.range")

type position struct {
	Partition int32
	Offset    int64
}

type stepRequest struct {
	Topic      string
	Partitions []position // in the order in which they get their turn
	At         *int64     // a timestamp that replaces the offsets
	Until      *int64     // an offset before which a forward read ends
	Backward   bool
	Isolation  committed.Isolation
	Live       bool // do not wait for syncs
	Decode     bool // see Source

	Filter   protocol.Filter `json:",omitzero"`  // only records that meet it; needs Backward
	ShownKey []byte          `json:",omitempty"` // only records whose key is shown as this text; needs Backward
	// EveryEncoding says that the answer is relied on to be complete; see protocol.SearchQuery.
	EveryEncoding bool `json:",omitempty"`

	Key    []byte // only records with this key, unless it is nil; needs Backward
	Since  int64  // only records with this timestamp or a later one, unless it is 0
	Latest bool   // only the last record of each partition, and of these the newest
	Newer  int64  // with Latest, only a record with this timestamp or a later one is of interest

	AnyKey bool   `json:",omitempty"` // a search that has no conditions but its times
	Before *int64 `json:",omitempty"` // only records with an earlier timestamp
	Floor  int64  `json:",omitempty"` // only records from this offset on
	Count  bool   `json:",omitempty"` // count the matches instead of returning them

	Records, Bytes, Cut int
	ScanBytes           int64
	// PackedRecords replaces Records, and has the result packed. Release 0.8 ignores it.
	PackedRecords int `json:",omitempty"`
}

// limit returns the most records that the step may select.
func (in *stepRequest) limit() int { return cmp.Or(in.PackedRecords, in.Records) }

// isSearch reports whether the step looks for certain records, and so may read much and return little.
func (in *stepRequest) isSearch() bool {
	return in.Key != nil || in.ShownKey != nil || !in.Filter.Empty() || in.AnyKey
}

// question returns the name under which no broker ignores a part of the request.
func (in *stepRequest) question() relay.Question[stepRequest, stepResult] {
	switch {
	case in.AnyKey, in.Before != nil, in.Floor > 0, in.Count:
		return askRangeStep
	case in.ShownKey != nil:
		return askShownKeyStep
	case !in.Filter.Empty():
		return askFilteredStep
	}
	return askStep
}

// compile returns the matcher of a filter that a client has sent.
func compile(f protocol.Filter) (recordmatch.Matcher, error) {
	matcher, err := recordmatch.Compile(f)
	if err != nil {
		return matcher, kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	return matcher, nil
}

// check refuses what no broker asks for, and lowers the sizes to their limits.
func (in *stepRequest) check() error {
	switch {
	case in.Records < 1 || in.Records > MaxRecords:
		return kafkaerr.New(kerr.InvalidRequest, "the limit is %d; it must be from 1 to %d", in.Records, MaxRecords)
	case in.PackedRecords < 0 || in.PackedRecords > maxPackedRecords || (in.PackedRecords > 0 && in.Decode):
		return kafkaerr.New(kerr.InvalidRequest, "%d records cannot be packed", in.PackedRecords)
	case in.Cut < 1 || in.Cut > MaxValueBytes:
		return kafkaerr.New(kerr.InvalidRequest, "the cut is %d; it must be from 1 to %d", in.Cut, MaxValueBytes)
	case len(in.ShownKey) > recordmatch.MaxTextBytes:
		return kafkaerr.New(kerr.InvalidRequest, "the key has over %d bytes", recordmatch.MaxTextBytes)
	case in.isSearch() && !in.Backward:
		return kafkaerr.New(kerr.InvalidRequest, "a search must read backward")
	case len(api.Duplicates(in.Partitions, func(at *position) int32 { return at.Partition })) > 0:
		return kafkaerr.New(kerr.InvalidRequest, "a partition is named twice")
	}
	in.Bytes, in.ScanBytes = min(in.Bytes, MaxPageBytes), min(in.ScanBytes, maxScanBytes)
	if in.Count {
		in.ScanBytes = min(in.ScanBytes, countScanBytes)
	}
	return nil
}

type stepResult struct {
	Records    []ranked
	Partitions []progress
	Bytes      int64 // as stored
	Busy       time.Duration
	Exhausted  bool // the step has reached its limit of time or bytes
	NotJSON    bool // see recordmatch.Matcher.NotJSON
	// Opaque is set for a ShownKey, except by release 0.8.
	Opaque *protocol.OpaqueKeys `json:",omitempty"`
	// Frontier is the best rank that a match can have in what the step had no time or no room for.
	Frontier *int64 `json:",omitempty"`
	// Unordered says that a match may come after an older one: the limits of the step were too small to compare the
	// partitions, or the timestamps of one are out of order.
	Unordered bool `json:",omitempty"`
	// Packed says that the step has gone by PackedRecords. Between brokers, Ranks then has those of the packed records.
	Packed bool    `json:",omitempty"`
	Ranks  []int64 `json:",omitempty"`
}

// endAt lowers the Frontier to a rank.
func (r *stepResult) endAt(rank int64) {
	if r.Frontier == nil || rank < *r.Frontier {
		r.Frontier = &rank
	}
}

// Pack implements protocol.Packer.
func (r stepResult) Pack() (rest any, records []protocol.Record) {
	if !r.Packed {
		return r, nil
	}
	records, r.Ranks = make([]protocol.Record, len(r.Records)), make([]int64, len(r.Records))
	for i := range r.Records {
		records[i], r.Ranks[i] = r.Records[i].Record, r.Records[i].Rank
	}
	r.Records = nil
	return r, records
}

// Unpack implements protocol.Unpacker.
func (r *stepResult) Unpack(records []protocol.Record) error {
	if len(records) != len(r.Ranks) {
		return fmt.Errorf("%d records have %d ranks", len(records), len(r.Ranks))
	}
	r.Records = make([]ranked, len(records))
	for i := range records {
		r.Records[i] = ranked{records[i], r.Ranks[i]}
	}
	return nil
}

// progress is what a step did in one partition.
type progress struct {
	Partition   int32
	Readable    committed.Span // narrowed by Since, Newer and Floor
	Held        int64          // the offsets from Readable.To to the high watermark
	First, Next int64          // the positions before and after the step
	Skips       skipped.Ranges `json:",omitempty"`
	Matches     int64          `json:",omitempty"` // with Count
	Opened      bool           // the fields above are set
	Code        int16
	Message     string
}

func (p *progress) fail(err error) {
	p.Code, p.Message = kafkaerr.Code(err), kafkaerr.Of(err).Description
	if message := kafkaerr.Message(err); message != nil {
		p.Message = *message
	}
}

// failed returns the progress of partitions that could not be opened.
func failed(partitions []position, err error) []progress {
	out := make([]progress, len(partitions))
	for i, at := range partitions {
		out[i].Partition = at.Partition
		out[i].fail(err)
	}
	return out
}

func (p *progress) err() error { return relay.ErrorOf(p.Code, &p.Message) }
