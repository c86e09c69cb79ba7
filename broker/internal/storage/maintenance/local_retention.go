package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// Local retention deletes the segments of a tiered topic from this disk, once the remote store has their records. It
// leaves the log start alone, so every replica does it by itself.

// KeepBehindRemote is the verdict on an expired segment that waits for older records in the remote store to expire.
const KeepBehindRemote log.Verdict = "remote_segment"

// SetCopied enables local retention. copied returns the offset up to which the remote store is known to have the
// records of a replica, without a gap from its local start; it must not block. SetCopied must be called before Start.
func (m *Manager) SetCopied(copied func(*replica.Partition) int64) { m.copied = copied }

// SetConfirming sets the function behind Confirming. It must be called before Start.
func (m *Manager) SetConfirming(confirming func(*replica.Partition) bool) { m.confirming = confirming }

// Confirming reports whether Copied is about to return a segment of p, once the store has confirmed its copy.
func (m *Manager) Confirming(p *replica.Partition) bool {
	return m.confirming != nil && m.confirming(p)
}

// CheckLocalRetention deletes the local segments that were only waiting for their copy.
func (m *Manager) CheckLocalRetention() { m.localDue.notify() }

func hasRemoteOnly(p *replica.Partition) bool {
	return p.Log.LocalStart() > p.Log.StartOffset()
}

// offloads reports whether copied segments of a topic may leave the disk.
func (m *Manager) offloads(conf *config.Topic) bool {
	return m.copied != nil && conf.RemoteStorageEnable
}

// expiresRemote reports whether tiered storage moves the log start of a topic past its remote records.
func (m *Manager) expiresRemote(conf *config.Topic) bool {
	return m.copied != nil && (conf.RemoteStorageEnable || conf.RemoteDeleteOnDisable)
}

// retainLocal applies local retention to all partitions. With roll it also closes the active segments that are due,
// which must not follow every copy: each of those segments would lead to the next, ever smaller one.
func (m *Manager) retainLocal(ctx context.Context, roll bool, failures map[*replica.Partition]error) {
	forEachLog(ctx, m.catalog, func(p *replica.Partition) {
		switch conf, paused := m.policies.state(p.Topic); {
		case paused:
		case hasRemoteOnly(p) && p.Leadership().IsLeader && !m.expiresRemote(conf):
			m.retentionFailed(failures, p, fmt.Errorf("offsets %d to %d are only in a remote store and cannot expire; "+
				"set gregor.remote.url and the topic's remote.storage.enable, or give them up with gregor topic trim",
				p.Log.StartOffset(), p.Log.LocalStart()-1))
		case !conf.RemoteStorageEnable:
			m.retentionFailed(failures, p, p.Log.UnmarkTiered())
		case m.offloads(conf):
			m.retentionFailed(failures, p, m.expireLocal(ctx, p, conf, roll && !conf.RemoteCopyDisable))
		}
	})
}

func (m *Manager) expireLocal(ctx context.Context, p *replica.Partition, conf *config.Topic, roll bool) error {
	began := time.Now()
	markErr := p.Log.MarkTiered()
	below, expiryErr := p.Log.ExpiredLocally(ctx, conf.LocalRetentionMs, conf.LocalRetentionBytes, roll)
	deleted, err := m.deleteCopied(p, below, "local.retention")
	if deleted.Segments > 0 {
		pause(ctx, time.Since(began))
	}
	return errors.Join(markErr, expiryErr, err)
}

func (m *Manager) deleteCopied(p *replica.Partition, below int64, reason string) (d Deletion, err error) {
	if below <= p.Log.LocalStart() {
		return d, nil
	}
	d.Segments, d.Bytes, err = p.Log.DeleteCopied(func() int64 { return min(below, m.offloadable(p)) })
	if d.Segments > 0 {
		m.logger.Info("local segments deleted, their records are in the remote store", "topic", p.Topic.Name,
			"partition", p.Index, "reason", reason, "segments", d.Segments, "bytes", d.Bytes,
			"local_log_start_offset", p.Log.LocalStart())
	}
	return d, err
}

// offloadable returns the offset below which segments may leave the disk. A mirror keeps its last batch, which it
// compares with the source's after every interruption.
func (m *Manager) offloadable(p *replica.Partition) int64 {
	if p.Topic.Config().Mirror != "" {
		return min(m.copied(p), p.Log.HighWatermark()-1)
	}
	return m.copied(p)
}

// Copied returns the oldest segments of p, as far as the remote store has their records.
func (m *Manager) Copied(ctx context.Context, p *replica.Partition) ([]log.SegmentForecast, error) {
	if !m.offloads(m.policies.of(p.Topic)) {
		return nil, nil
	}
	f, err := p.Log.Forecast(ctx, log.Forever())
	if err != nil {
		return nil, err
	}
	below := min(m.offloadable(p), p.Log.HighWatermark())
	closed := f.Segments[:len(f.Segments)-1]
	return slices.DeleteFunc(closed, func(s log.SegmentForecast) bool { return s.Next > below }), nil
}

// DeleteCopied deletes the copied segments of p below an offset before their local retention ends.
func (m *Manager) DeleteCopied(p *replica.Partition, below int64) {
	if m.offloads(m.policies.of(p.Topic)) {
		_, err := m.deleteCopied(p, below, "disk space")
		m.reportFailure(p, err)
	}
}

// minEarlyRoll keeps a follower that still copies into the disk's reserve from making many tiny segments.
const minEarlyRoll = 256 << 10

// RollForCopy closes the active segment of a tiered partition, since only closed ones can leave the disk.
func (m *Manager) RollForCopy(ctx context.Context, p *replica.Partition) {
	conf := m.policies.of(p.Topic)
	if m.offloads(conf) && !conf.RemoteCopyDisable && p.Log.SegmentAt(p.Log.EndOffset()).Size() >= minEarlyRoll {
		_, err := p.Log.ExpiredLocally(ctx, -1, 0, true)
		m.reportFailure(p, err)
	}
}
