package logdir

import (
	"encoding/json"
	"fmt"
	"path/filepath"

	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

const (
	markerFile    = ".kafka_cleanshutdown"
	maxMarkerSize = 4 << 10
)

// marker is the content of the clean shutdown file, version 0. That the file is there says it all; the content is only the
// epoch of the broker's registration.
type marker struct {
	Version     int   `json:"version"`
	BrokerEpoch int64 `json:"brokerEpoch"`
}

// lookForMarker notes whether the last stop was clean, which SetOptions.Locked may ask. It leaves the marker in place.
func (d *Dir) lookForMarker() {
	_, there, err := readIfThere(d.opts.FS, filepath.Join(d.opts.Dir, markerFile), maxMarkerSize)
	// This release removes the commit log before it writes the marker. If no other broker has run, the marker is old.
	outdated := there && d.manifest.Trusted() && hasCommitLog(d.opts.FS, d.Path())
	d.clean = there && err == nil && !outdated
}

// takeMarker removes the marker, durably, and notes whether it was there.
func (d *Dir) takeMarker() error {
	fsys, name := d.opts.FS, filepath.Join(d.opts.Dir, markerFile)
	_, there, err := readIfThere(fsys, name, maxMarkerSize)
	if err == nil && !there {
		return nil
	}
	d.clean = d.clean && err == nil // one that cannot be read is worth nothing
	if err := fsys.Remove(name); err != nil {
		return fmt.Errorf("removing the marker of the last clean stop: %w", err)
	}
	return fsys.SyncDir(d.opts.Dir)
}

// WriteMarker durably marks a directory as stopped cleanly by a broker that was registered with that epoch. That must
// be true: the caller holds the lock, and has closed all logs or found a marker.
func WriteMarker(fsys vfs.FS, dir string, brokerEpoch int64) error {
	b, err := json.Marshal(marker{BrokerEpoch: brokerEpoch})
	if err != nil {
		return err
	}
	if err := atomicfile.WriteSynced(fsys, filepath.Join(dir, markerFile), b); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// markerEpoch is the broker epoch in a marker, -1 when it has none.
func markerEpoch(b []byte) int64 {
	m := marker{BrokerEpoch: -1}
	if json.Unmarshal(b, &m) != nil {
		return -1
	}
	return m.BrokerEpoch
}
