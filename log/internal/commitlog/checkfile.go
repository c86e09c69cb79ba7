package commitlog

import "gregor/internal/files/osfile"

// CheckFile gives up the file if another program has removed or replaced it. Nothing is lost, because the segments have
// all its records and are synced at once.
func (l *Log) CheckFile() {
	l.mu.Lock()
	path, handles, id := l.path, l.handles, l.id
	l.mu.Unlock()
	if len(handles) == 0 {
		return
	}
	err := osfile.CheckInPlace(l.opts.FS.Stat, path, osfile.Describe(handles[0].File))
	l.mu.Lock()
	defer l.mu.Unlock()
	stillInUse := l.path == path && l.id == id && !l.retiring && !l.closed
	if err != nil && stillInUse {
		l.fail(err)
	}
}
