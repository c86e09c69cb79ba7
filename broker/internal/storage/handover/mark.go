package handover

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"gregor/log/atomicfile"
	"gregor/log/logdir"
)

// MarkImported saves the state before gregor's metadata is filled. As for every write, the caller holds the locks.
func (ds *Dirs) MarkImported(i Import) error {
	outdated := ds.KRaftOutdated()
	return ds.markCurrent(func(d directory) state {
		return state{Served: outdated, MetadataOnly: d.path == i.MetadataLogDir, RetentionMs: i.RetentionMs}
	})
}

// MarkExporting precedes the writes of an export to KRaft, so that an interrupted one is not taken for a run of Kafka.
func (ds *Dirs) MarkExporting() error {
	return ds.update(func(d directory) state {
		s := d.saved
		s.Exporting, s.KRaft, s.LogEnd, s.Served, s.Clean = true, false, "", false, false
		return s
	})
}

// MarkExported saves the state that either export leaves.
func (ds *Dirs) MarkExported() error {
	outdated := ds.KRaftOutdated()
	return ds.markCurrent(func(d directory) state {
		d.saved.Served = d.saved.Served || outdated
		return d.saved
	})
}

func (ds *Dirs) markCurrent(base func(directory) state) error {
	for _, d := range ds.all {
		// Without an epoch, Kafka's next marker would equal this one.
		if d.clean && (!d.hasEpoch || d.epoch < 0) {
			if err := logdir.WriteMarker(ds.fs, d.path, 0); err != nil {
				return err
			}
		}
	}
	return ds.update(func(d directory) state {
		s := base(d)
		s.Exporting, s.LogEnd, s.Clean, s.BrokerEpoch = false, cmp.Or(ds.logEnd, s.LogEnd), d.clean, max(d.epoch, 0)
		return s
	})
}

// MarkServed precedes the removal of the shutdown markers at a start. It writes only when the state changes, and never
// in directories that have had nothing to do with Kafka.
func (ds *Dirs) MarkServed() error {
	if !ds.tracked() && len(ds.KRaft) == 0 {
		return nil
	}
	return ds.update(func(d directory) state {
		return state{Served: true, KRaft: d.saved.KRaft, LogEnd: cmp.Or(ds.logEnd, d.saved.LogEnd),
			BrokerEpoch: cmp.Or(d.epoch, d.saved.BrokerEpoch), MetadataOnly: d.saved.MetadataOnly}
	})
}

// Forget removes the saved state, when the metadata comes from a ZooKeeper that both brokers keep current.
func (ds *Dirs) Forget() (err error) {
	for _, d := range ds.all {
		if d.tracked || d.damaged {
			err = errors.Join(err, ds.fs.Remove(filepath.Join(d.path, FileName)), ds.fs.SyncDir(d.path))
		}
	}
	return err
}

func (ds *Dirs) update(next func(directory) state) error {
	var errs []error
	for _, d := range ds.all {
		s := next(d)
		s.KRaft = s.KRaft || len(ds.KRaft) > 0
		if d.tracked && s == d.saved {
			continue
		}
		if id, err := logdir.IdentityOf(ds.fs, d.path); err != nil || id.Version < 0 {
			continue // offline, or a bare mount point
		}
		if err := ds.write(d.path, s); err != nil {
			errs = append(errs, fmt.Errorf("writing %s in %s: %w", FileName, d.path, err))
		}
	}
	return errors.Join(errs...)
}

// write removes the old file first: on a full disk or after a crash, no state is better than a wrong one. The new
// file appears by a rename, so a partial one is damage.
func (ds *Dirs) write(dir string, s state) error {
	content, err := json.Marshal(storedState{s, new(s.checksum())})
	if err != nil {
		return err
	}
	name := filepath.Join(dir, FileName)
	if err := ds.fs.RemoveAll(name); err != nil {
		return err
	}
	err = atomicfile.Replace(ds.fs, name, content)
	return errors.Join(err, ds.fs.SyncDir(dir))
}
