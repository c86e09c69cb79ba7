package tlsconfig

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"gregor/internal/login/keystore"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

const (
	historyFile    = "gregor-revocations.json"
	maxHistorySize = 256 << 20
)

// history keeps the revocation lists in effect in each log directory, so that a restart cannot bring back older ones.
type history struct {
	fs     vfs.FS
	dirs   []string
	logger *slog.Logger
	saved  map[string]*keystore.Revocations // by listener; guarded by Set.mu
}

type historyEntry struct {
	Listener string `json:"listener"`
	Location string `json:"location"`
	keystore.SavedRevocations
}

// OlderListsError refuses revocation lists that are a step back from those in Files.
type OlderListsError struct {
	Cause error
	Files []string
}

// Error names the cause and the fix.
func (e *OlderListsError) Error() string {
	return e.Cause.Error() + ". To go back on purpose, run gregor repair with the broker's --config"
}

// Unwrap returns the cause.
func (e *OlderListsError) Unwrap() error { return e.Cause }

// KeepRevocationsIn has revocation lists remembered across restarts. It must precede Prepare, which only reads dirs.
func (s *Set) KeepRevocationsIn(fsys vfs.FS, dirs []string) {
	s.history = history{fs: fsys, dirs: dirs, logger: s.logger}
}

// check refuses the lists of a new listener if they are a step back from those that it, or their file, had before.
func (h *history) check(st *state) error {
	lists, location := st.revoked.Load(), st.get(revocationLists+".location")
	if lists == nil {
		return nil
	}
	for _, path := range h.paths() {
		earlier, err := h.readChanged(path, st)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			h.logger.Warn("cannot read the earlier revocation lists; check that the present ones are the latest",
				"file", path, "error", err)
		}
		for _, previous := range earlier {
			if err := lists.CheckReplaces(previous); err != nil {
				return &OlderListsError{Cause: location.Errorf("%v", err), Files: h.paths()}
			}
			warnOfDropped(h.logger, st.listener, lists, previous)
		}
	}
	return nil
}

func (h *history) paths() (paths []string) {
	for _, dir := range h.dirs {
		paths = append(paths, filepath.Join(dir, historyFile))
	}
	return paths
}

// readChanged returns the saved lists that concern st and differ from its own.
func (h *history) readChanged(path string, st *state) (changed []*keystore.Revocations, err error) {
	data, err := vfs.ReadFile(h.fs, path, maxHistorySize)
	if err != nil {
		return nil, err
	}
	var entries []historyEntry
	if err := json.Unmarshal(data, &entries); err != nil {
		return nil, err
	}
	location := st.get(revocationLists + ".location").Value
	for _, e := range entries {
		if e.Listener != st.listener && e.Location != location || e.Matches(st.revoked.Load()) {
			continue
		}
		lists, err := e.Parse()
		if err != nil {
			return changed, err
		}
		changed = append(changed, lists)
	}
	return changed, nil
}

// save follows each change, because a full disk must not delay a revocation. If no directory takes the lists, the next
// reload tries again.
func (h *history) save(listeners map[string]*Listener) {
	current := map[string]*keystore.Revocations{}
	var entries []historyEntry
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		st := listeners[name].current.Load()
		if lists := st.revoked.Load(); lists != nil {
			current[name] = lists
			entries = append(entries, historyEntry{name, st.get(revocationLists + ".location").Value, lists.Save()})
		}
	}
	if len(current) == 0 || maps.Equal(current, h.saved) {
		return
	}
	data, _ := json.Marshal(entries) // text and bytes always have an encoding
	for _, dir := range h.dirs {
		if _, err := h.fs.Stat(filepath.Join(dir, "meta.properties")); err != nil {
			continue // the directory is not in use yet, or its disk is not mounted
		}
		if err := h.write(dir, data); err != nil {
			h.logger.Warn("cannot save the revocation lists, so a start may accept older ones", "dir", dir, "error", err)
		} else {
			h.saved = current
		}
	}
}

func (h *history) write(dir string, data []byte) error {
	path := filepath.Join(dir, historyFile)
	if old, err := vfs.ReadFile(h.fs, path, maxHistorySize); err != nil || !bytes.Equal(old, data) {
		if err := atomicfile.Replace(h.fs, path, data); err != nil {
			return err
		}
	}
	return h.fs.SyncDir(dir)
}
