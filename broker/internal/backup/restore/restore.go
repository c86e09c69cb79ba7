package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config"
)

// Options are the choices of a restore. The zero value is the most careful.
type Options struct {
	// At chooses the last moment up to that time, instead of the newest.
	At time.Time
	// Force takes the bucket from a cluster that may still run.
	Force bool
	// ReadOnly makes a broker for a drill, which leaves the bucket to its owner and never changes it.
	ReadOnly bool
	// AcceptMissing goes on although records are missing from the bucket.
	AcceptMissing bool
	// IgnoreLogStart also restores the records below the log starts of the backup.
	IgnoreLogStart bool
	// NoRetention turns off the retention of all topics that get records.
	NoRetention bool
	// NodeIDs are those of the new cluster. Without them, the nodes are numbered from 1.
	NodeIDs []int32
	// Progress is told how much of a step is done, one call at a time. A step that succeeds ends with done == total.
	// It may be nil.
	Progress func(step string, done, total int)
	// Waiting is told every few seconds why the restore waits for the bucket. It may be nil.
	Waiting func(cause error)
}

// Config is what a restore needs. Only Logger, Progress, Waiting and Store may be nil.
type Config struct {
	Options
	// Settings are those of the new broker.
	Settings *config.Server
	Logger   *slog.Logger
	// Out is told what would be restored. Nothing changes unless Confirm then returns nil.
	Out     io.Writer
	Confirm func() error
	// Store, if set, is used by Run in place of the bucket that the settings name.
	Store objectstore.Store

	starting bool // see AtStart
}

// restorer is one run of a restore.
type restorer struct {
	Config
	store         objectstore.Store
	nodes         nodes
	ownership     owner.Ownership
	manifests     map[layout.Name]*layout.Manifest // those that have been read
	transactional map[inspection]bool              // see findTransactions

	addedUsers map[string]credentials // see readAddedUsers
}

// Run restores from the bucket that the settings name.
func Run(ctx context.Context, c Config) error {
	switch {
	case !c.Settings.Tiering:
		return errors.New("the settings name no bucket; give its URL, or a --config file with gregor.remote.url")
	case c.Settings.ZooKeeper.Connect != "":
		return errors.New("zookeeper.connect is set, and a restore writes only to the data directory; restore a single " +
			"broker without it, and then move the metadata with gregor data meta export")
	}
	if c.ReadOnly {
		if err := owner.CheckDrill(c.Settings); err != nil {
			return err
		}
	}
	if c.Waiting == nil {
		c.Waiting = func(error) {}
	}
	if c.Store != nil {
		return run(ctx, c, c.Store)
	}
	store, err := bucket.Open(ctx, c.Settings.RemoteStore)
	if err != nil {
		return err
	}
	defer store.Close()
	defer store.WatchKeys(c.Settings)()
	return run(ctx, c, objectstore.Retrying(store, c.Waiting))
}

func run(ctx context.Context, c Config, store objectstore.Store) (err error) {
	if c.Progress == nil {
		c.Progress = func(string, int, int) {}
	}
	r := &restorer{Config: c, store: store, manifests: map[layout.Name]*layout.Manifest{}}
	if r.nodes, err = findNodes(ctx, c.Settings, c.NodeIDs); err != nil {
		return err
	}
	found, err := checkTarget(ctx, c.Settings)
	if err != nil {
		return err
	}
	r.addedUsers = found.users
	p, err := r.plan(ctx)
	if err != nil {
		return err
	}
	shown := p.describe()
	if _, err := fmt.Fprintln(c.Out, shown); err != nil {
		return err
	}
	if err := p.checkComplete(); err != nil {
		return err
	}
	if err := p.checkDisks(); err != nil {
		return err
	}
	if err := c.Confirm(); err != nil {
		return err
	}
	if r.ownership, err = p.checkOwner(ctx, found.clusterID); err != nil {
		return err
	}
	if p, err = r.carryOut(ctx); err != nil {
		return fmt.Errorf("%w; the restore is not complete, so run it again", err)
	}
	if now := p.describe(); now != shown {
		fmt.Fprintf(c.Out, "The bucket has changed meanwhile.\n\n%s\n", now)
	}
	if !c.starting {
		_, err = fmt.Fprintln(c.Out, p.nextStep())
	}
	return err
}

func (r *restorer) carryOut(ctx context.Context) (p *plan, err error) {
	t, err := openTarget(ctx, r.Settings, r.nodes.self)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.tree.Close()) }()
	if !r.ReadOnly {
		if err := objectstore.Probe(ctx, r.store, t.clusterID); err != nil { // the new broker needs all these rights
			return nil, err
		}
		if err := r.ownership.TakeOver(ctx, r.store, t.clusterID); err != nil {
			return nil, err
		}
	}
	if p, err = r.plan(ctx); err != nil { // the old cluster could change the bucket until now
		return nil, err
	}
	if err := p.checkComplete(); err != nil {
		return nil, err
	}
	p.clusterID = t.clusterID
	if err := p.writeLogs(ctx, t.location.Dir); err != nil {
		return nil, err
	}
	if r.ReadOnly {
		return p, t.finish(ctx, p.drillTree())
	}
	// This backup keeps the old assignments, in case the restore is repeated for other nodes.
	first := *p.backup
	first.Stopped = false
	first.ClusterID, first.AliveUntil = t.clusterID, backup.AliveUntil(time.Now(), r.Settings)
	number, err := backup.BeginSeries(ctx, r.store, &first, p.leftovers...)
	if err != nil {
		return nil, err
	}
	return p, t.finish(ctx, p.newTree(number))
}

// inParallel does a step of n independent tasks, and shows its progress.
func (r *restorer) inParallel(ctx context.Context, step string, n int, task func(i int) error) error {
	var mu sync.Mutex
	done := 0
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	return controller.InParallel(n, func(i int) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := task(i); err != nil {
			cancel(err)
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		done++
		r.Progress(step, done, n)
		return nil
	})
}
