package log

import (
	"slices"
	"sort"

	"gregor/log/mirrorlog"
	"gregor/log/producer"
)

func (w mirrorWriter) Stop(o mirrorlog.StopOptions) (mirrorlog.Stopped, error) {
	stopped, complete, err := w.earlierStop(o.ID)
	if err != nil {
		return stopped, err
	}
	var markers []byte
	add := func(p ProducerInfo) {
		m := mirrorlog.Marker{
			Offset: stopped.End, Producer: mirrorlog.Producer{ID: p.ProducerID, Epoch: p.Epoch},
			Stop: &mirrorlog.StopNote{ID: o.ID, Fork: stopped.Fork, FirstOffset: p.TxnFirstOffset},
		}
		m.Commit = slices.Contains(o.Committed, m.Producer)
		markers = m.AppendTo(markers, w.log.now().UnixMilli(), max(p.CoordinatorEpoch, 0))
		noteStopMarker(&stopped, m)
		stopped.End++
	}
	producers := w.log.Producers()
	transactional := func(p ProducerInfo) bool { return p.CoordinatorEpoch >= 0 || p.TxnFirstOffset >= 0 }
	begun := stopped.End > stopped.Fork
	if !complete && (begun || !o.StoresFork || slices.ContainsFunc(producers, transactional)) {
		for _, p := range producers {
			if p.TxnFirstOffset >= 0 {
				add(p)
			}
		}
		add(ProducerInfo{ProducerID: mirrorlog.ResetProducerID, TxnFirstOffset: -1})
	}
	if _, err = w.Append(markers); err == nil && w.log.cfg.Load().FlushMessages > 1 {
		err = w.log.Flush() // the high watermark of such a log does not wait for the disk
	}
	return stopped, err
}

// earlierStop reads the markers that a stop with this id has left at the end of the log.
func (w mirrorWriter) earlierStop(id [16]byte) (stopped mirrorlog.Stopped, complete bool, err error) {
	end := w.log.EndOffset()
	stopped = mirrorlog.Stopped{Fork: end, End: end}
	b, err := w.BatchAt(end - 1)
	last, _ := mirrorlog.ReadMarker(b)
	if last.Stop == nil || last.Stop.ID != id {
		return stopped, false, err
	}
	stopped.Fork = last.Stop.Fork
	for offset := max(stopped.Fork, w.log.localStart()); offset < end; offset++ {
		if b, err = w.BatchAt(offset); err != nil {
			return stopped, false, err
		}
		if m, _ := mirrorlog.ReadMarker(b); m.Stop != nil {
			offset = m.Offset
			noteStopMarker(&stopped, m)
		}
	}
	return stopped, last.Stop.FirstOffset < 0, nil
}

func noteStopMarker(stopped *mirrorlog.Stopped, m mirrorlog.Marker) {
	if !m.Commit && m.Stop.FirstOffset >= 0 {
		stopped.Aborted = append(stopped.Aborted,
			mirrorlog.Transaction{ProducerID: m.Producer.ID, FirstOffset: m.Stop.FirstOffset})
	}
}

func (r mirrorRole) SetFork(fork mirrorlog.Fork) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	r.log.role.fork = fork
}

func (r mirrorRole) FirstLocal() int64 {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	return r.log.firstLocal()
}

// firstLocal returns the offset below which batches are another cluster's. Log.mu must be held.
func (l *Log) firstLocal() int64 {
	fork := l.role.fork
	if fork.Offset == 0 {
		return 0
	}
	epochs := l.epochs()
	later := sort.Search(len(epochs), func(i int) bool { return epochs[i].Epoch > fork.LeaderEpoch })
	if later < len(epochs) {
		return min(fork.Offset, epochs[later].Start)
	}
	return fork.Offset
}

// localProducers returns the producer state without what it has learned below the fork. That is removed lazily, because
// recovery and a follower may pass the fork before SetFork is called. Log.mu must be held.
func (l *Log) localProducers() *producer.State {
	if first := l.firstLocal(); first > 0 && first <= l.EndOffset() {
		l.producers.ForgetBelow(first)
		l.publishProducers()
	}
	return l.producers
}
