package replica

import (
	"slices"

	"gregor/log/logdir"
)

// Suspend takes a local replica out of service without touching its files. Until Resume, it is offline with the given
// cause, and its log is neither used nor created.
func (m *Manager) Suspend(tp logdir.TopicPartition, cause error) {
	m.suspended.Store(tp, cause)
	m.replaceReplica(tp, cause)
}

// Resume ends Suspend. The controller's next decision for the partition picks up the log that is there then.
func (m *Manager) Resume(tp logdir.TopicPartition) {
	if _, ok := m.suspended.LoadAndDelete(tp); ok {
		m.replaceReplica(tp, nil)
	}
}

// checkNotSuspended returns the cause that was given to Suspend, if any.
func (m *Manager) checkNotSuspended(tp logdir.TopicPartition) error {
	cause, _ := m.suspended.Load(tp)
	err, _ := cause.(error)
	return err
}

// replaceReplica stops a replica and replaces its partition with one that has no log.
func (m *Manager) replaceReplica(tp logdir.TopicPartition, err error) {
	t := m.catalog.ByName(tp.Topic)
	if t == nil || t.Partition(tp.Partition) == nil {
		return
	}
	p := t.Partition(tp.Partition)
	m.Deactivate(p)
	l := *p.Leadership()
	l.AppliedEpoch = NoEpoch // the controller may repeat its last decision
	next := m.newPartition(t, p.Index, &l)
	next.Err = err
	c := &change{topic: t, partitions: slices.Clone(t.Partitions())}
	c.partitions[p.Index] = next
	m.publish(c)
}

// NoteRepair tells the observers that damage in the log of p is gone.
func (m *Manager) NoteRepair(p *Partition) {
	for _, o := range m.observers {
		if o.Repaired != nil {
			o.Repaired(p)
		}
	}
}
