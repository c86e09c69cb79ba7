package simulation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// restore fills the disk of one node from a store that still fails, and gets late requests of the old cluster.
func (r *run) restore(at time.Time) {
	n := pick(r.random, r.nodes)
	r.impairStore(0.1)
	late := time.AfterFunc(r.between(0, time.Minute), r.store.Repeat)
	defer late.Stop()
	err := r.runRestore(n, at)
	if advice := regexp.MustCompile(`--at (\S+) for the last consistent`).FindStringSubmatch(fmt.Sprint(err)); advice != nil {
		r.journal.printf("follow the advice: %v", err)
		if at, err = time.Parse(time.RFC3339, advice[1]); err == nil {
			err = r.runRestore(n, at)
		}
	}
	if err != nil {
		r.failf("%w: restoring: %w", ErrMove, err)
	}
	r.store.SetFaults(nil)
	r.store.Repeat()
	r.check(n.moveToSimulatedDisk())
}

func (r *run) restoreConfig(n *node) (restore.Config, error) {
	settings, _, err := config.NewServer(config.Layer{Values: r.settings(n)})
	return restore.Config{Settings: settings, Out: r.journal, Confirm: func() error { return nil }}, err
}

// restoreItself starts a single broker on an empty disk as --restore-if-empty does. A restore writes to the real file
// system, so it precedes the start here.
func (r *run) restoreItself(n *node) {
	r.emptyDisk(n)
	r.store.SetFaults(nil)
	c, err := r.restoreConfig(n)
	c.Waiting = func(cause error) { r.journal.printf("the restore waits: %v", cause) }
	if r.check(err) && r.check(restore.AtStart(r.ctx, c, r.store)) && r.check(n.moveToSimulatedDisk()) {
		r.startNodes()
	}
}

func (r *run) runRestore(n *node, at time.Time) error {
	c, err := r.restoreConfig(n)
	if err != nil {
		return err
	}
	r.responses.Forget() // the restore takes back what came after the moment
	c.At, c.Force = at, true
	if len(r.nodes) > 1 {
		c.NodeIDs = r.nodeIDs()
	}
	ctx, cancel := context.WithTimeout(r.ctx, time.Hour)
	defer cancel()
	c.Store = objectstore.Retrying(r.store, func(error) {})
	return restore.Run(ctx, c)
}

// moveToSimulatedDisk takes over what a command has written to the real directory. Only the metadata belongs there.
func (n *node) moveToSimulatedDisk() error {
	disk := n.disk.stored
	err := filepath.WalkDir(n.dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() == meta.FileName {
			return err
		}
		if entry.IsDir() {
			return disk.MkdirAll(name)
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		f, err := disk.Create(name)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(data, 0)
		return errors.Join(err, f.Close(), os.Remove(name))
	})
	return errors.Join(err, disk.SyncAll(n.dir))
}
