package logdir

import "gregor/log/vfs"

// Status is what there is to say of one directory.
type Status struct {
	Path string
	// Err says why it is not in use, nil if it is. The rest is there only then.
	Err        error
	Usage      vfs.Usage
	Partitions []*Partition
	Futures    []Future
}

// Status describes all directories, in the order of log.dirs.
func (s *Set) Status() []Status {
	all := make([]Status, len(s.opts.Dirs))
	for i, m := range s.all()[:len(all)] {
		st := &all[i]
		st.Path, st.Err = m.path, m.err
		if m.dir == nil {
			continue
		}
		if st.Usage, st.Err = s.opts.FS.Usage(m.path); st.Err != nil {
			continue
		}
		st.Partitions, st.Futures = m.dir.Partitions(), s.futuresIn(m.dir)
	}
	return all
}

// Usable returns the paths of the directories for which Status has no error, without visiting their partitions.
func (s *Set) Usable() (paths []string) {
	for _, m := range s.all()[:len(s.opts.Dirs)] {
		err := m.err
		if m.dir != nil {
			_, err = s.opts.FS.Usage(m.path)
		}
		if err == nil {
			paths = append(paths, m.path)
		}
	}
	return paths
}
