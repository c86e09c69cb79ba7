package remotelog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/owner"
	"gregor/broker/internal/tiered/reader"
	"gregor/internal/problem"
)

const (
	// lateAfter is how long a segment may wait for its copy without a warning.
	lateAfter = 15 * time.Minute
	// damageShown is how long a damaged object is reported after a consumer last asked for it.
	damageShown = time.Hour
	// maxNamed bounds the partitions whose missing offsets are reported.
	maxNamed = 100
)

var errNoStore = errors.New("this broker has no remote store; set gregor.remote.url and restart it")

// Reporter reads the parts of tiered storage. Store, Service and Reader are nil while it is off.
type Reporter struct {
	NodeID  int32
	Catalog *replica.Catalog
	Store   *owner.Guard
	Service *Service
	Reader  *reader.Reader
	// BackupAge returns that of the newest moment that can be restored. It is set before the broker serves.
	BackupAge func() (age time.Duration, enabled bool)
}

// Usage is the state of one or more partitions, as their leaders see it.
type Usage struct {
	Bytes    int64 `json:"size_bytes"`
	Segments int   `json:"segments"`
	// PendingBytes is the size of the closed segments that are not copied.
	PendingBytes int64 `json:"pending_bytes"`
	// PendingSince is zero unless one of them is due.
	PendingSince time.Time `json:"pending_since,omitzero"`
	Failing      int       `json:"failing_partitions"`

	atRisk int // the partitions with a Status.Risk
}

// Add includes more partitions.
func (u *Usage) Add(more Usage) {
	u.Bytes += more.Bytes
	u.Segments += more.Segments
	u.PendingBytes += more.PendingBytes
	u.Failing += more.Failing
	u.atRisk += more.atRisk
	if more.Waiting() > u.Waiting() {
		u.PendingSince = more.PendingSince
	}
}

// Waiting is for how long the oldest segment has been due.
func (u Usage) Waiting() time.Duration {
	if u.PendingSince.IsZero() {
		return 0
	}
	return max(time.Since(u.PendingSince), 1)
}

// Backlog is a clause that says how much is not copied, and since when.
func (u Usage) Backlog() string {
	switch {
	case u.PendingBytes == 0:
		return "no closed segment waits to be copied"
	case u.PendingSince.IsZero():
		return prose.Bytes(u.PendingBytes) + " of closed segments are not due to be copied"
	}
	return fmt.Sprintf("%s of closed segments are not copied, the oldest for %s",
		prose.Bytes(u.PendingBytes), prose.Duration(u.Waiting()))
}

// Partition returns the state of a tiered partition that this broker leads, and why it is failing, if it is.
func (r *Reporter) Partition(p *replica.Partition) (Usage, error) {
	if r.Service == nil {
		return Usage{Failing: 1}, errNoStore
	}
	s := r.Service.Status(p)
	u := Usage{Bytes: s.RemoteBytes, Segments: s.RemoteSegments, PendingBytes: s.PendingBytes, PendingSince: s.PendingSince.UTC()}
	_, err := r.Store.Outage()
	if err = cmp.Or(err, s.Err); err != nil {
		u.Failing = 1
	}
	if s.Risk != nil {
		u.atRisk = 1
	}
	return u, err
}

// TopicStatus is the sum of the partitions of a topic that this broker leads.
type TopicStatus struct {
	Name string
	Usage
}

// Topics returns all tiered topics, and their sum.
func (r *Reporter) Topics() (topics []TopicStatus, total Usage) {
	for _, t := range r.Catalog.Unsorted() {
		if !t.Config().RemoteStorageEnable {
			continue
		}
		sum := TopicStatus{Name: t.Name}
		for _, p := range t.Partitions() {
			if p.Log != nil && p.Leadership().IsLeader {
				u, _ := r.Partition(p)
				sum.Add(u)
			}
		}
		topics = append(topics, sum)
		total.Add(sum.Usage)
	}
	return topics, total
}

// Problems are only warnings, or an outage of the store would make all brokers unready at once. Health checks need
// no login, so only missing offsets come with the name of a topic.
func (r *Reporter) Problems() (problems []problem.Problem) {
	warn := func(kind problem.Kind, cause, fix string) {
		problems = append(problems, problem.Problem{
			Kind: kind, Subject: problem.Broker(r.NodeID), Cause: fmt.Sprintf("broker %d %s", r.NodeID, cause), Fix: fix,
		})
	}
	topics, total := r.Topics()
	if r.Service == nil {
		if len(topics) > 0 {
			warn(problem.RemoteStoreMissing, "has no remote store for "+prose.Count(len(topics), "tiered topic"),
				"set gregor.remote.url and restart it")
		}
		return problems
	}
	if r.Store.ReadOnly() {
		warn(problem.RemoteReadOnly, "was restored with --read-only, so it stores nothing in the bucket or the archive",
			"use it only for a drill, and restore without that flag to replace the cluster")
	}
	switch since, err := r.Store.Outage(); {
	case errors.Is(err, owner.ErrMetadata):
		warn(problem.JobStalled, fmt.Sprintf("has waited for the cluster's metadata for %s before it can use its remote "+
			"store, and %s: %v", prose.Duration(time.Since(since)), total.Backlog(), err), jobs.FixMetadata)
	case err != nil:
		warn(problem.RemoteStoreUnavailable, fmt.Sprintf("has been without its remote store for %s, and %s: %v",
			prose.Duration(time.Since(since)), total.Backlog(), err), "")
	case total.atRisk > 0:
		warn(problem.RemoteCopyFailing, "fails to tier "+prose.Count(total.atRisk, "partition")+", and "+total.Backlog(),
			"find the cause in the broker's log, or with gregor explain topic")
	case total.Failing == 0 && total.Waiting() > lateAfter:
		warn(problem.RemoteCopyLate, "is behind with tiering: "+total.Backlog(),
			"check the speed of the store and remote.log.manager.copy.max.bytes.per.second, and look for open "+
				"transactions with gregor explain txn")
	}
	if s := r.Reader.Stats(); s.Damage != nil && time.Since(s.DamagedAt) < damageShown {
		warn(problem.RemoteObjectDamaged, "could not serve a consumer, because an object in the remote store is missing "+
			"or damaged", "restore the object that the broker's log names")
	}
	return append(problems, r.missingOffsets()...)
}

func (r *Reporter) missingOffsets() (problems []problem.Problem) {
	for _, t := range r.Catalog.Unsorted() {
		for _, p := range t.Partitions() {
			if missing := r.Service.Status(p).Missing; missing != nil {
				text := fmt.Sprintf("partition %s on broker %d: %v", p.ID(), r.NodeID, missing)
				problems = append(problems, problem.Problem{
					Kind: problem.MissingOffsets, Subject: problem.Broker(r.NodeID), Cause: text,
				})
			}
		}
	}
	slices.SortFunc(problems, func(a, b problem.Problem) int { return cmp.Compare(a.Cause, b.Cause) })
	return problems[:min(len(problems), maxNamed)]
}
