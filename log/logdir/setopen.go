package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"

	"gregor/log/commit"
)

// SetOptions say which directories are opened, and how.
type SetOptions struct {
	// Options are for each of them; its Dir, Handles, Committer and Locked are not used.
	Options
	// Dirs are the directories for partitions.
	Dirs []string
	// MetadataDir holds the broker's metadata and must be usable. If it is not in Dirs, it gets no new partitions.
	// The default is the first of Dirs that is not new.
	MetadataDir string
	// Cordoned reports whether Create is to avoid one of Dirs. It may be nil.
	Cordoned func(dir string) bool
	// MoveRate limits Move, in bytes per second; see log.Move.SetRate.
	MoveRate func() int64
	// Locked is called when all are locked, before a log is opened. nil: nothing to do.
	Locked func(*Set) error
	// Expected lists the partitions that must be in one of the directories; called after Locked. nil: none.
	Expected func() []TopicPartition
	// TopicID is the id of a topic, zeros if it has none; called after Locked. Of two logs of a partition one with another id is an older topic's. nil: no id is known.
	TopicID func(topic string) [16]byte
}

// OpenSet locks the directories and opens all logs in them. One other than MetadataDir that cannot be used stays
// offline; it is an error if one belongs to another broker, or is in use by another process.
func OpenSet(o SetOptions) (*Set, error) {
	s := &Set{opts: o}
	s.moves.slot, s.moves.byID = make(chan struct{}, 1), make(map[TopicPartition]*move)
	s.opts.Options = o.withDefaults()
	s.opts.Offline = func() {
		s.scheduleReopen()
		if o.Offline != nil {
			o.Offline()
		}
	}
	s.reopenDue.Store(true) // nothing is scheduled before the Set is open
	err := s.claimAll()
	if err == nil {
		defer s.reserveFiles()()
		err = s.first().format()
	}
	if err == nil && o.Locked != nil {
		err = o.Locked(s)
	}
	if err == nil {
		s.formatOthers()
		s.share()
		err = s.openAll()
	}
	if err != nil {
		s.Abandon()
		return nil, advise(err)
	}
	s.chooseTwins()
	s.dropAbsent()
	s.resume()
	s.reopenDue.Store(false)
	s.scheduleIfWaiting()
	return s, nil
}

// fatal reports whether err must end the start, instead of taking one directory offline.
func fatal(err error) bool {
	return errors.Is(err, ErrIdentity) || errors.Is(err, ErrInUse) || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// lose takes a directory offline.
func (s *Set) lose(m *member, err error) {
	m.dir, m.err = nil, err
	s.opts.Logger.Error("log directory is offline: the partitions in it cannot be used", "dir", m.path, "error", err)
}

// addMembers lists the directories and chooses the primary. It returns the identity that they must have: a new
// directory takes it from one that has been used, wherever that is listed.
func (s *Set) addMembers() identity {
	for _, path := range s.opts.Dirs {
		s.members = append(s.members, &member{path: path})
	}
	if i := slices.Index(s.opts.Dirs, s.opts.MetadataDir); i >= 0 {
		s.primary = s.members[i]
	} else if s.opts.MetadataDir != "" {
		s.primary = &member{path: s.opts.MetadataDir, metadataOnly: true}
		s.members = append(s.members, s.primary)
	}
	id := identity{BrokerID: s.opts.BrokerID, ClusterID: s.opts.ClusterID}
	// The primary goes first, so that a mismatch is blamed on the other directory.
	for _, m := range append([]*member{cmp.Or(s.primary, s.members[0])}, s.members...) {
		found, err := IdentityOf(s.opts.FS, m.path)
		if err != nil || found.Version < 0 {
			continue // claim reports the error
		}
		if id.BrokerID < 0 {
			id.BrokerID = found.BrokerID
		}
		id.ClusterID, s.primary = cmp.Or(id.ClusterID, found.ClusterID), cmp.Or(s.primary, m)
		break
	}
	s.primary = cmp.Or(s.primary, s.members[0])
	return id
}

func (s *Set) claimAll() error {
	id := s.addMembers()
	for _, m := range s.members {
		o := s.opts.Options
		o.Dir, o.BrokerID, o.ClusterID = m.path, id.BrokerID, id.ClusterID
		var err error
		if m.dir, err = claim(o); err == nil {
			id = m.dir.id
			continue
		}
		if m == s.primary || fatal(err) {
			return err
		}
		s.lose(m, err)
	}
	return nil
}

// formatOthers writes meta.properties into the new directories. If partitions are missing, a new directory may be the
// mount point of an absent disk. It then stays offline and unformatted, so that they do not start again empty.
func (s *Set) formatOthers() {
	var missing []TopicPartition
	if slices.ContainsFunc(s.members, func(m *member) bool { return m != s.primary && m.dir != nil && m.dir.fresh }) {
		missing = s.missing()
	}
	for _, m := range s.members {
		if m.dir == nil || m == s.primary {
			continue
		}
		var err error
		if m.dir.fresh && len(missing) > 0 {
			err = notMounted(missing)
		} else {
			err = m.dir.format()
		}
		if err != nil {
			m.dir.Abandon()
			s.lose(m, advise(err))
		}
	}
}

func notMounted(missing []TopicPartition) error {
	return fmt.Errorf("it is new, and %d partitions, such as %s, are in no directory: is its disk mounted? If the data is lost "+
		"for good, accept that with gregor repair partitions_lost", len(missing), missing[0])
}

// missing are the expected partitions that no directory has.
func (s *Set) missing() (missing []TopicPartition) {
	if s.opts.Expected == nil {
		return nil
	}
	have := make(map[TopicPartition]struct{})
	for _, d := range s.live() {
		entries, err := d.opts.FS.List(d.opts.Dir)
		if err != nil {
			continue // it will be offline soon
		}
		for _, e := range entries {
			if tp, kind := parseName(e.Name()); kind == live {
				have[tp] = struct{}{}
			}
		}
	}
	for _, tp := range s.opts.Expected() {
		if _, ok := have[tp]; !ok {
			missing = append(missing, tp)
		}
	}
	return missing
}

// share makes what directories share: open files, and a committer for each device.
func (s *Set) share() {
	s.handles = s.opts.newHandleCache()
	byDevice := make(map[uint64]*commit.Committer)
	for _, d := range s.live() {
		d.opts.Handles, d.siblings = s.handles, s.live()
		device, known := s.deviceOf(d.opts.Dir)
		c := byDevice[device]
		if c == nil || !known {
			c = commit.New(d.opts.Dir, s.opts.Logger)
			s.committers = append(s.committers, c)
		}
		if known {
			byDevice[device] = c
		}
		d.opts.Committer, d.device = c, device
	}
}

// openAll opens the logs of all directories concurrently.
func (s *Set) openAll() error {
	if err := s.replaceVanished(); err != nil {
		return err
	}
	if err := s.replayMoved(); err != nil {
		return err
	}
	errs := make([]error, len(s.members))
	var wg sync.WaitGroup
	for i, m := range s.members {
		if m.dir != nil {
			wg.Go(func() { errs[i] = m.dir.openLogs() })
		}
	}
	wg.Wait()
	for i, m := range s.members {
		if errs[i] == nil {
			continue
		}
		if m == s.primary || fatal(errs[i]) {
			return errs[i]
		}
		m.dir.Abandon()
		s.lose(m, advise(errs[i]))
	}
	return nil
}
