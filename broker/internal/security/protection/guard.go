package protection

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"

	"gregor/broker/internal/core/health"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/log/vfs"
)

const (
	// markerFile is what the image of release 0.6 left in the data directories. It names the settings file that had
	// secured them, but not how. It counts until the metadata remembers a protection.
	markerFile    = "gregor-secured-by"
	maxMarkerSize = 8 << 10
)

// Guard applies the rule to one broker. It is safe for concurrent use once Admit has returned.
type Guard struct {
	fs     vfs.FS
	logger *slog.Logger

	remembered  atomic.Pointer[State]
	markers     atomic.Pointer[[]string] // paths; nil once they are removed
	differences health.Latest
}

// NewGuard returns a guard that remembers nothing before Admit.
func NewGuard(fsys vfs.FS, logger *slog.Logger) *Guard {
	g := &Guard{fs: fsys, logger: logger}
	g.remembered.Store(new(State))
	return g
}

// Earlier is what earlier runs have left beside the remembered state.
type Earlier struct {
	// State and the marker in Dirs are how release 0.6 tells that the data was secured.
	State State
	Dirs  []string
	// Told is what this node has told its cluster in its last run.
	Told State
}

// Admit decides whether a broker may start. The tree must be current.
func (g *Guard) Admit(ctx context.Context, tree meta.Tree, conf *config.Server, self int32, earlier Earlier) error {
	remembered, err := Read(ctx, tree)
	if err != nil {
		return err
	}
	remembered = remembered.With(earlier.State).For(self).AfterRunWith(earlier.Told)
	g.remembered.Store(&remembered)
	var markers []string
	for _, dir := range earlier.Dirs {
		marker := filepath.Join(dir, markerFile)
		text, err := vfs.ReadFile(g.fs, marker, maxMarkerSize)
		if err != nil {
			continue // a directory that cannot be read is taken offline later
		}
		markers = append(markers, marker)
		if !remembered.Secured() && !summaryOf(conf).Secured() && !givesUpMarker(conf) {
			return Refusal(fmt.Sprintf("%s has secured the data in %s, but these settings secure nothing; mount it again "+
				"with its security settings, or to open the data, delete %s",
				strings.TrimPrefix(strings.TrimSpace(string(text)), "--config "), dir, marker))
		}
	}
	g.markers.Store(&markers)
	if err := remembered.Check(conf); err != nil {
		return err
	}
	g.LogOpened(nil, conf)
	return nil
}

// givesUpMarker reports whether open settings are meant. Super users show that the authorizer's line was lost.
func givesUpMarker(conf *config.Server) bool {
	if isWritten(conf, conf.Lookup("", "", authorizerKey), config.Access{EmptyIsAValue: true}) {
		return true
	}
	listeners := conf.Lookup("", "", listenersKey)
	return isWritten(conf, listeners, config.Access{}) && !conf.Lookup("", "", "super.users").Given()
}

// Check refuses new settings of a running broker with which it could not start again.
func (g *Guard) Check(conf *config.Server) error { return g.remembered.Load().Check(conf) }

// LogOpened warns of each protection that settings give up, unless the previous ones, which may be nil, did so too.
func (g *Guard) LogOpened(previous, conf *config.Server) {
	remembered := g.remembered.Load()
	logged := map[string]bool{}
	if previous != nil {
		for _, gap := range remembered.Gaps(previous) {
			logged[gap.What()] = true
		}
	}
	for _, gap := range remembered.Gaps(conf) {
		if gap.Opens() && !logged[gap.What()] {
			g.logger.Warn("dangerous setting", "key", gap.source.Key, "what", "opens secured data: it gives up "+gap.What())
		}
	}
}

// Update compares the brokers of the cluster, of which self is this one, and stores what to remember of them.
func (g *Guard) Update(
	ctx context.Context, tree meta.Tree, conf *config.Server, self int32, brokers map[int32]Broker,
) error {
	g.differences.Set(differences(brokers))
	encode := State.encodeAlone
	if conf.InCluster() {
		encode = State.Encode
	}
	next := func(s State) State { return s.next(brokers) }
	remembered, err := store(ctx, tree, next, encode)
	if err != nil {
		return fmt.Errorf("storing which protections the data has: %w", err)
	}
	remembered = remembered.For(self)
	before := g.remembered.Swap(&remembered)
	if summary := remembered.summary(); summary.Secured() && !summary.equal(before.summary()) {
		g.logger.Info("the data is secured, so a start with less protection will be refused",
			"protection", string(summary.Encode()))
	}
	if remembered.Secured() || !brokers[self].Secured() {
		g.removeMarkers()
	}
	return nil
}

func (g *Guard) removeMarkers() {
	if markers := g.markers.Swap(nil); markers != nil {
		for _, marker := range *markers {
			_ = g.fs.Remove(marker) // the next start tries again
		}
	}
}

// Problems is the health check for brokers that differ.
func (g *Guard) Problems() []problem.Problem { return g.differences.Problems() }
