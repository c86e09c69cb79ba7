package lostend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

const (
	// reportsNode has a child for each Report, so that it outlasts its broker.
	reportsNode = "/gregor/losses"
	// formerReportsNode is where releases up to 0.7 store theirs.
	formerReportsNode = "/gregor/backup/losses"
	// ReportTime is for how long a loss is reported.
	ReportTime = 24 * time.Hour
)

// Cause is why a log has lost its end. The values are stored.
type Cause string

// The causes.
const (
	UncleanElection Cause = "unclean_election"
	Recovery        Cause = "quorum_recovery"
	PowerCut        Cause = "power_cut"
	GroupAhead      Cause = "group_ahead"
	// copiedDirectory is never stored. A copy may lack nothing, and whoever restores one knows how old it is.
	copiedDirectory Cause = "copied_directory"
	// BehindBackup is a log that has gone on without records that the backup has.
	BehindBackup Cause = "behind_backup"
)

// Report says that a partition has continued without records that it had committed, or may have. Unlike a log.Loss, it
// does not cause a replica to be repaired from the others.
type Report struct {
	Topic       string    `json:"topic"`
	TopicID     string    `json:"topic_id"`
	Partition   int32     `json:"partition"`
	LeaderEpoch int32     `json:"leader_epoch"`
	Time        time.Time `json:"time"`
	Cause       Cause     `json:"cause"`
	// Offset is where the log ended. With BehindBackup, it is where the backup did.
	Offset int64 `json:"offset"`
	// Next is where the log has continued. It is 0 if no offsets were skipped.
	Next int64 `json:"next,omitempty"`
	// Moment is the last of the backup that has the records. Only BehindBackup has one.
	Moment time.Time `json:"moment,omitzero"`

	path string
}

// Record stores reports. Only the first of each cause in a leader epoch of a partition counts.
func Record(ctx context.Context, tree meta.Tree, reports ...Report) error {
	ops := make([]*meta.Op, len(reports))
	err := controller.InParallel(len(reports), func(i int) error {
		r := reports[i]
		path := fmt.Sprintf("%s/%s-%d-%d-%s", reportsNode, r.TopicID, r.Partition, r.LeaderEpoch, r.Cause)
		if _, _, err := tree.Get(ctx, path); !errors.Is(err, meta.ErrNoNode) {
			return err
		}
		data, err := json.Marshal(r)
		ops[i] = new(meta.CreateOp(path, data, meta.Persistent))
		return err
	})
	if err != nil {
		return err
	}
	return writeBelow(ctx, tree, reportsNode, ops)
}

// Reports reads the stored reports. It is safe for concurrent use.
type Reports struct {
	Tree    meta.Tree
	Catalog *replica.Catalog
	Now     func() time.Time

	mu sync.Mutex
	// known has the reports of the last reading by path, since they never change. It is replaced as a whole.
	known map[string]Report
}

// Read returns the reports of the last ReportTime for the topics that exist, oldest first, and those that have expired.
func (r *Reports) Read(ctx context.Context) (current, expired []Report, err error) {
	r.mu.Lock()
	known := r.known
	r.mu.Unlock()
	found := map[string]Report{}
	for _, parent := range []string{reportsNode, formerReportsNode} {
		if err := r.readBelow(ctx, parent, known, found); err != nil {
			return nil, nil, err
		}
	}
	r.mu.Lock()
	r.known = found
	r.mu.Unlock()
	for _, path := range slices.Sorted(maps.Keys(found)) {
		report := found[path]
		// One that a wrong clock has dated in the future stays, until its time is over or the operator clears it.
		if r.Now().Sub(report.Time) > ReportTime {
			expired = append(expired, report)
		} else if t := r.Catalog.ByName(report.Topic); t != nil && controller.FormatID(t.ID) == report.TopicID {
			current = append(current, report)
		}
	}
	slices.SortStableFunc(current, func(a, b Report) int { return a.Time.Compare(b.Time) })
	return current, expired, nil
}

func (r *Reports) readBelow(ctx context.Context, parent string, known, found map[string]Report) error {
	names, err := r.Tree.Children(ctx, parent)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	for _, name := range names {
		path := parent + "/" + name
		if report, ok := known[path]; ok {
			found[path] = report
			continue
		}
		data, _, err := r.Tree.Get(ctx, path)
		if errors.Is(err, meta.ErrNoNode) {
			continue
		}
		if err != nil {
			return err
		}
		found[path] = decodeReport(path, data)
	}
	return nil
}

// decodeReport gives what it cannot read no time, so that it expires.
func decodeReport(path string, data []byte) (r Report) {
	if json.Unmarshal(data, &r) != nil {
		r = Report{}
	}
	switch {
	case r.Cause != "":
	case r.Moment.IsZero(): // releases up to 0.7 store no cause
		r.Cause = UncleanElection
	default:
		r.Cause = BehindBackup
	}
	r.path = path
	return r
}

// Delete removes reports that Read has returned.
func (r *Reports) Delete(ctx context.Context, reports []Report) error {
	for chunk := range slices.Chunk(reports, opsPerWrite) {
		ops := make([]meta.Op, len(chunk))
		for i, report := range chunk {
			ops[i] = meta.DeleteOp(report.path, meta.AnyVersion)
		}
		if err := r.Tree.Multi(ctx, ops...); err != nil {
			return err
		}
	}
	return nil
}
