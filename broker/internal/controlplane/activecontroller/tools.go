package activecontroller

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/meta"
	"gregor/log/logdir"
)

// Kafka's tools with --zookeeper ask for elections and reassignments by creating a node. The node stays until the work
// is done, so that the next controller continues it.

// toolJob is the work for one content of a tool's node.
type toolJob struct {
	data []byte
	done bool
}

// runToolJob starts run in the background if the node at path has new data, and reports whether it has finished. The
// node's event is repeated then.
func (t *term) runToolJob(path string, data []byte, run func()) (done bool) {
	if job := t.toolJobs[path]; job != nil && (!job.done || bytes.Equal(job.data, data)) {
		return job.done
	}
	job := &toolJob{data: data}
	t.toolJobs[path] = job
	t.running.Go(func() {
		run()
		t.post(func() {
			job.done = true
			t.events.Notify(path)
		})
	})
	return false
}

// removeToolNode removes a tool's node unless it has changed, which causes another event.
func (t *term) removeToolNode(ctx context.Context, path string, version int32) error {
	delete(t.toolJobs, path)
	return ignoreConflict(t.control.Commit(ctx, meta.DeleteOp(path, version)))
}

// readToolNode returns nil data if there is no such node.
func (t *term) readToolNode(ctx context.Context, path string) (data []byte, version int32, err error) {
	data, version, err = t.tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) {
		delete(t.toolJobs, path)
		return nil, 0, nil
	}
	if err == nil && data == nil {
		data = []byte{}
	}
	return data, version, err
}

func ignoreConflict(err error) error {
	if errors.Is(err, meta.ErrNoNode) || errors.Is(err, meta.ErrBadVersion) {
		return nil
	}
	return err
}

// handlePreferredElection serves /admin/preferred_replica_election.
func (t *term) handlePreferredElection(ctx context.Context) error {
	const path = meta.PreferredElectionPath
	data, version, err := t.readToolNode(ctx, path)
	if err != nil || data == nil {
		return err
	}
	wanted, err := meta.DecodePreferredElection(data)
	if err != nil {
		t.logger.Error("preferred election is not carried out", "node", path, "error", err)
		return t.removeToolNode(ctx, path, version)
	}
	if !t.runToolJob(path, data, func() { t.electForTool(wanted) }) {
		return nil
	}
	return t.removeToolNode(ctx, path, version)
}

func (t *term) electForTool(wanted []meta.TopicPartition) {
	partitions := make([]logdir.TopicPartition, len(wanted))
	for i, p := range wanted {
		partitions[i] = logdir.TopicPartition{Topic: p.Topic, Partition: p.Partition}
	}
	for i, err := range t.electLeaders(t.ctx, partitions, preferred, "preferred election requested") {
		if err != nil && !errors.Is(err, kerr.ElectionNotNeeded) && t.ctx.Err() == nil {
			t.logger.Warn("preferred election of a partition is not carried out",
				"topic", wanted[i].Topic, "partition", wanted[i].Partition, "error", err)
		}
	}
}

// handleReassignments serves /admin/reassign_partitions. A partition leaves the node when its reassignment is complete,
// has been rejected, or has been replaced or cancelled by a request.
func (t *term) handleReassignments(ctx context.Context) error {
	const path = meta.ReassignmentPath
	data, version, err := t.readToolNode(ctx, path)
	if err != nil || data == nil {
		return err
	}
	wanted, err := meta.DecodeReassignment(data)
	if err != nil {
		t.logger.Error("reassignment of partitions is not carried out", "error", err)
		return t.removeToolNode(ctx, path, version)
	}
	if !t.runToolJob(path, data, func() { t.reassignForTool(wanted) }) {
		return nil
	}
	rest := slices.DeleteFunc(slices.Clone(wanted), func(r meta.Reassignment) bool { return !t.isMovingTo(r) })
	switch len(rest) {
	case 0:
		return t.removeToolNode(ctx, path, version)
	case len(wanted):
		return nil
	}
	data = meta.EncodeReassignment(rest)
	if err := t.control.Commit(ctx, meta.SetOp(path, data, version)); err != nil {
		return ignoreConflict(err)
	}
	t.toolJobs[path].data = data
	return nil
}

func (t *term) reassignForTool(wanted []meta.Reassignment) {
	for i, err := range t.reassign(t.ctx, wanted, false) {
		if r := wanted[i]; err != nil && t.ctx.Err() == nil {
			t.logger.Error("reassignment of a partition is not carried out",
				"topic", r.Topic, "partition", r.Partition, "replicas", r.Replicas, "error", err)
		}
	}
}
