package logdir

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"gregor/log/commit"
)

// A directory that could not be used at the start is tried again, because its disk may be mounted late, get room or get
// the right owner.

// awaitsOpening reports whether m is to be tried again. A disk that has failed is not trusted before a restart.
func (m *member) awaitsOpening() bool { return m.dir == nil && !errors.Is(m.err, syscall.EIO) }

// openLateDirs reports whether any directory has come into use. A recovery can take long, so it holds no lock.
func (s *Set) openLateDirs() (opened bool) {
	s.moves.changing.Lock()
	stopping := s.moves.stopping.Load()
	if !stopping {
		s.moves.running.Add(1) // Close waits for it
	}
	s.moves.changing.Unlock()
	if stopping {
		return false
	}
	defer s.moves.running.Done()
	for i, m := range s.all() {
		if !m.awaitsOpening() {
			continue
		}
		err := advise(s.openLate(i, m.path))
		if err == nil {
			s.opts.Logger.Info("log directory that was offline is in use", "dir", m.path)
			opened = true
		} else if err.Error() != m.err.Error() {
			s.opts.Logger.Error("log directory is still offline", "dir", m.path, "error", err)
			s.replace(i, &member{path: m.path, err: err}, nil)
		}
	}
	return opened
}

// openLate does for member i what OpenSet does for all.
func (s *Set) openLate(i int, path string) (err error) {
	o := s.opts.Options
	o.Dir, o.BrokerID, o.ClusterID = path, s.BrokerID(), s.ClusterID()
	o.Parallel = int(s.first().limit.Load())
	d, err := claim(o)
	if err != nil {
		return err
	}
	var committer *commit.Committer
	defer func() {
		if err != nil {
			d.Abandon()
		}
		if err != nil && committer != nil {
			committer.Close()
		}
	}()
	if d.fresh {
		if missing := s.missing(); len(missing) > 0 {
			return notMounted(missing)
		}
	}
	if err := s.setAsideReplaced(d); err != nil {
		return err
	}
	if err := d.format(); err != nil {
		return err
	}
	d.device, _ = s.deviceOf(path)
	committer = commit.New(path, s.opts.Logger)
	d.opts.Handles, d.opts.Committer, d.siblings = s.handles, committer, append(s.live(), d)
	if err := d.openLogs(); err != nil {
		return err
	}
	s.placing.Lock()
	defer s.placing.Unlock()
	for _, p := range d.Partitions() {
		if _, ok := s.Get(p.id); ok {
			return fmt.Errorf("%w: %s was created in another log directory meanwhile", ErrExists, p.id)
		}
	}
	s.replace(i, &member{path: path, dir: d}, committer)
	return nil
}

// setAsideReplaced renames the partitions of d, which is not open yet, whose names have been given to new topics while
// it was offline. It fails for any other partition that is in use elsewhere: only a start can choose between two logs.
func (s *Set) setAsideReplaced(d *Dir) error {
	fsys := s.opts.FS
	entries, err := fsys.List(d.Path())
	if err != nil {
		return fmt.Errorf("listing the log directory: %w", err)
	}
	for _, e := range entries {
		tp, kind := parseName(e.Name())
		other, in := s.find(tp)
		if kind != live || other == nil {
			continue
		}
		found := Found{TopicPartition: tp, Path: filepath.Join(d.Path(), e.Name())}
		if id, err := readTopicID(fsys, found.Path); err != nil || !other.created || id == other.topicID {
			return fmt.Errorf("partition %s is also in %s; restart the broker, which keeps the newer log", tp, in.Path())
		}
		path, err := found.SetAside(fsys)
		if err == nil {
			err = fsys.SyncDir(d.Path())
		}
		if err != nil {
			return err
		}
		s.opts.Logger.Warn("directory of an earlier topic of the same name is set aside; gregor repair prints or deletes it",
			"dir", path)
	}
	return nil
}

// replace puts m in the place of member i, and adds its committer unless that is nil.
func (s *Set) replace(i int, m *member, committer *commit.Committer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members = slices.Clone(s.members)
	s.members[i] = m
	if committer != nil {
		s.committers = append(slices.Clone(s.committers), committer)
		if s.observe != nil {
			s.observe(committer)
		}
	}
}

// all returns the members. They do not change.
func (s *Set) all() []*member {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.members
}

func (s *Set) allCommitters() []*commit.Committer {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.committers
}
