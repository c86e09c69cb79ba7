package backup

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/core/relay"
	"gregor/log"
)

const copyQuestion relay.Question[copyRequest, []copyResult] = "backup.copy"

const (
	// Each upload takes 5 MiB of memory.
	tailUploads, rewriteUploads = 4, 2
	// roundBytes is about the most that a broker uploads at a time, so that the progress through a backlog is stored.
	roundBytes = 1 << 30
	// rewriterID is like readerID, for a reader that keeps no tombstone from being removed.
	rewriterID = readerID - 1
	// maxCompactionDelay is the longest that the cleaner waits for an upload to be repeated.
	maxCompactionDelay = 10 * time.Minute
)

var errCompacted = errors.New("it was compacted during the upload")

type copyRequest struct {
	Cut    int64 `json:"cut"`
	Number int64 `json:"number"`
	// Rewrite says that the backup has these offsets already. They belong to no cut.
	Rewrite bool `json:"rewrite,omitempty"`
	// Urgent exempts a rewrite from its pace, and lets a stop wait for it.
	Urgent bool        `json:"urgent,omitempty"`
	Orders []copyOrder `json:"orders"`
}

// copyOrder asks a leader to store a span of its log.
type copyOrder struct {
	Partition
	extents.Span
	Source int64 `json:"source"`
	// Follows says that the backup has earlier records. PurgesSeen is the generation of log.Log.Purged that they reflect.
	Follows    bool  `json:"follows,omitempty"`
	PurgesSeen int64 `json:"purges_seen,omitempty"`
	// Previous is the batch that must precede the span, if that has come from another source.
	Previous *extents.BatchID `json:"previous,omitempty"`
}

type copyResult struct {
	// Stored has the span or its beginning, also after an error.
	Stored     extents.List `json:"stored,omitempty"`
	PurgesSeen int64        `json:"purges_seen,omitempty"`
	// Diverged says that the log does not have the batch Previous.
	Diverged bool `json:"diverged,omitempty"`
	// Replaced adds that compaction does not explain it.
	Replaced bool `json:"replaced,omitempty"`
	// Purged says that compaction may have removed a tombstone or a marker that the earlier records need.
	Purged bool   `json:"purged,omitempty"`
	Error  string `json:"error,omitempty"`
}

// copyTask is an order in progress.
type copyTask struct {
	extents.Copy
	order  copyOrder
	source source
	result *copyResult
}

func (t *participant) answerCopy(ctx context.Context, in copyRequest) ([]copyResult, error) {
	results := make([]copyResult, len(in.Orders))
	var tasks []*copyTask
	var copies []*extents.Copy
	for i, order := range in.Orders {
		task := &copyTask{order: order, result: &results[i]}
		if err := t.prepare(in, task); err != nil {
			results[i].Error = err.Error()
		} else if !results[i].Diverged {
			tasks, copies = append(tasks, task), append(copies, &task.Copy)
		}
	}
	u := extents.Uploader{
		Store: t.config.Store, Workers: tailUploads, Budget: roundBytes, Progress: t.progress,
		Template: extents.Pack{Number: in.Number, Time: uint32(t.config.Now().Unix()), Rewritten: in.Rewrite},
	}
	if in.Rewrite {
		u.Workers, u.Budget = rewriteUploads, math.MaxInt64
	}
	if in.Rewrite && !in.Urgent {
		u.Rate, u.Progress = t.pace.rate, nil
	}
	u.Upload(ctx, copies)
	if !in.Rewrite {
		t.pace.addTails(copies)
	}
	for _, task := range tasks {
		err := task.finish(in.Rewrite)
		if err != nil {
			task.result.Error = err.Error()
		}
		task.delayCleaner(err)
	}
	return results, nil
}

func (t *participant) prepare(in copyRequest, task *copyTask) error {
	t.mu.Lock()
	s, known := t.sources[task.order.Partition]
	t.mu.Unlock()
	if !known || s.id != task.order.Source || !in.Rewrite && s.cut != in.Cut {
		return errors.New("its leader or the controller has changed")
	}
	task.source, task.Log, task.Span = s, s.replica.Log, task.order.Span
	if task.order.Previous == nil {
		return nil
	}
	same, err := extents.EndsWith(task.Log, task.From, *task.order.Previous)
	if err = cmp.Or(err, s.check()); err == nil {
		task.result.Diverged = !same
		task.result.Replaced = !same && !task.mayBeCompactedAway(*task.order.Previous)
	}
	return err
}

// mayBeCompactedAway goes by the leader epochs, because a replica can have copied a log that was compacted already.
func (c *copyTask) mayBeCompactedAway(previous extents.BatchID) bool {
	_, epochEnd, known := c.Log.EpochEnd(previous.LeaderEpoch)
	return previous == extents.BatchID{} || c.source.segments != nil && (!known || epochEnd >= c.From)
}

// check returns nil if the log cannot have been truncated since it was reported.
func (s source) check() error { return cmp.Or(s.replica.CheckLeader(), s.replica.CheckEpoch(s.epoch)) }

// finish accepts what has been stored only if the log has not changed under the upload.
func (c *copyTask) finish(rewrite bool) error {
	if err := c.source.check(); err != nil {
		return err
	}
	c.result.PurgesSeen = c.order.PurgesSeen
	if len(c.Stored) > 0 && (c.source.segments != nil || c.Log.CleanBelow() > 0) {
		if err := c.checkCompaction(rewrite); err != nil || c.result.Purged {
			return err
		}
	}
	c.result.Stored = c.Stored
	return c.Err
}

// delayCleaner gives an upload that compaction has spoiled a second attempt in peace. A log that is compacted more often
// than it can be uploaded would otherwise never be stored. The cleaner does not wait for a store that fails.
func (c *copyTask) delayCleaner(err error) {
	switch stored := c.result.Stored; {
	case errors.Is(err, errCompacted), errors.Is(err, log.ErrSegmentChanged):
		c.source.replica.DelayCompaction(maxCompactionDelay)
	case err != nil, c.Sparse && len(stored) > 0 && stored.Span().To == c.To:
		c.source.replica.DelayCompaction(0)
	}
}

func (c *copyTask) checkCompaction(rewrite bool) error {
	stored := c.Stored.Span()
	reader, position := int32(readerID), stored.To
	if rewrite {
		reader, position = rewriterID, math.MaxInt64
	}
	purged, generation := c.Log.Purged(reader, position, c.order.PurgesSeen)
	unchanged := slices.Equal(holding(c.source.segments, stored), holding(c.Log.SegmentIDs(), stored))
	if c.Sparse && !unchanged { // the cleaner may have removed a record because of one that is beyond the cut
		return errCompacted
	}
	c.result.Purged = c.order.Follows && c.Sparse && purged > stored.From
	if !c.order.Follows && unchanged {
		c.result.PurgesSeen = generation
	}
	return nil
}

// holding returns the segments that may have offsets of a span.
func holding(segments []log.SegmentID, s extents.Span) []log.SegmentID {
	for len(segments) > 1 && segments[1].Base() <= s.From {
		segments = segments[1:]
	}
	for len(segments) > 0 && segments[len(segments)-1].Base() >= s.To {
		segments = segments[:len(segments)-1]
	}
	return segments
}
