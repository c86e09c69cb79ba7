package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/mirror/rules"
	"gregor/internal/admin/inventory"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

const (
	defaultQuiet = 5 * time.Second
	maxQuiet     = 24 * time.Hour
	// lookTimeout limits one look at the source's ends, so that the user hears why a promotion waits.
	lookTimeout = 5 * time.Second
)

// promotion is one attempt to promote topics.
type promotion struct {
	*worker
	req            api.Request
	named          []string // empty for the whole link
	mirroring      []topic
	quiet          time.Duration
	acceptsOffsets bool  // that differ from the source's
	sharesRegistry bool  // with applications that stay at the source
	reopens        *bool // nil if the user has not decided
	result         mirrorapi.Result
	decided        bool // an error from here on is no reason to wait
}

// promote stops the topics if that loses nothing, and otherwise says what it is waiting for.
func (m *Manager) promote(ctx context.Context, req api.Request, r mirrorapi.StopRequest) (none mirrorapi.Result, err error) {
	if r.QuietMs < 0 || r.QuietMs > maxQuiet.Milliseconds() {
		return none, refuse("a quiet period of %d ms is not between 0 and 24 hours", r.QuietMs)
	}
	w, err := m.find(ctx, r.Selection)
	if err != nil {
		return none, err
	}
	topics, err := w.selected(r.Topics)
	if err != nil {
		return none, err
	}
	same := mirrorapi.Selection{Link: w.name, Topics: r.Topics}.Args()
	resume := advice.Command("mirror resume", same...)
	if idle := inState(topics, mirrorapi.Paused, mirrorapi.Failed); len(idle) > 0 {
		return none, refuse("these topics are paused or have failed, so records may be missing: %s; run %s first, or "+
			"accept the loss with %s", listed(namesOf(idle)), resume, advice.Command("mirror failover", same...))
	}
	if w.stored().Paused && len(r.Topics) == 0 {
		return none, refuse("link %s is paused, so topics may be missing; run %s first", w.name, resume)
	}
	p := &promotion{
		worker: w, req: req, named: r.Topics, mirroring: inState(topics, mirrorapi.Mirroring),
		quiet:  cmp.Or(time.Duration(r.QuietMs)*time.Millisecond, defaultQuiet),
		result: mirrorapi.Result{Link: w.name, Topics: namesOf(topics)}, acceptsOffsets: r.KeepOffsets,
		reopens: r.Reopen,
	}
	if len(p.mirroring) == 0 && (len(r.Topics) > 0 || w.stored().Stopped) {
		return p.result, nil
	}
	if err = p.attempt(ctx); err != nil && !p.decided {
		p.result.Waiting, err = []string{err.Error()}, nil
	}
	return p.result, err
}

func (p *promotion) attempt(ctx context.Context) error {
	if ready, err := p.ready(ctx); !ready {
		return err
	}
	return p.read(ctx, func(source *remote.Client) error {
		asked := time.Now()
		ranBefore := p.runningGroups(ctx, source) // a member that leaves during the round commits once more
		r, err := p.beginRound(ctx, source)
		if r == nil {
			return cmp.Or(err, errors.New("the link has been paused"))
		}
		if err := r.copyFinally(ctx, p.mirroring, len(p.named) == 0); err != nil {
			return err
		}
		if len(p.named) == 0 {
			if !slices.Equal(namesOf(p.topics()), p.result.Topics) { // a new topic would look as if it were left out
				return errors.New("the link's topics have just changed")
			}
			r.publishGaps(ctx)
		}
		gaps := concerning(r.gaps, p.named)
		if missing := r.definition.errorOf(atLevel(gaps, inventory.Missing)); missing != nil {
			p.decided = true
			return refuse("%v", missing)
		}
		if differences := r.definition.sentences(atLevel(gaps, inventory.Differs)); len(differences) > 0 && !p.acceptsOffsets {
			p.decided = true
			return refuse("some groups would not go on where they are at the source: %s; if their offsets here are "+
				"right, add --keep-offsets", advice.Join(differences, "; "))
		}
		keepsClosed := p.reopens != nil && !*p.reopens || r.definition.Legacy()
		if closed := r.definition.errorOf(atLevel(gaps, inventory.Closes)); closed != nil && !keepsClosed {
			p.decided = true
			return refuse("%v; to promote with that in force, use --reopen=false", closed)
		}
		r.observePositions()
		running := source.WithMembers(ctx, r.readers)
		if err := p.checkReaders(r, slices.Concat(ranBefore, running), asked); err != nil {
			return err
		}
		aboutGaps := p.result.Advice.AddAll(r.definition.sentences(gaps))
		warnings := slices.Concat(p.warnings(aboutTopics), aboutGaps, p.registryWarnings(p.mirroring))
		warnings = append(warnings, memberWarnings(running)...)
		if ready, err := p.ready(ctx); !ready { // the copies have taken time
			return err
		}
		p.result.Warnings = append(warnings, p.skipWarnings(p.mirroring)...)
		p.sharesRegistry = r.sharesRegistry()
		return p.change(ctx, p.commit)
	})
}

// ready reports whether every record is here and the source is quiet. If not, it puts the reasons into the result.
func (p *promotion) ready(ctx context.Context) (bool, error) {
	source, err := p.source(ctx)
	if err != nil {
		return false, err
	}
	reports := p.gather(ctx, p.mirroring, false)
	if err := p.storeSkipped(ctx, p.mirroring, reports); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	listing, err := source.Topics(ctx, namesOf(p.mirroring))
	asked := time.Now()
	var ends map[string][]int64
	if err == nil {
		ends, err = source.Ends(ctx, listing)
	}
	if err != nil {
		return false, fmt.Errorf("the source cannot be read (%w)", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	var waiting []string
	targets := deliveryTargets(p.mirroring)
	for _, t := range p.mirroring {
		p.ends[t.name] = p.ends[t.name].Observe(ends[t.name], time.Now())
		if why := rules.Obstacle(reports[t.name], p.ends[t.name], asked, p.quiet); why != "" {
			if targets[t.name] {
				why += closeTarget(t.name)
			}
			waiting = append(waiting, t.name+": "+why)
		}
	}
	p.result.Waiting = firstFew(waiting)
	return len(waiting) == 0, nil
}

// commit is called with changing held.
func (p *promotion) commit(ctx context.Context) error {
	now, err := p.selected(p.named)
	if err != nil {
		return err
	}
	changed := func(t topic) bool { return !p.unchanged(t) }
	if !slices.Equal(namesOf(now), p.result.Topics) || slices.ContainsFunc(p.mirroring, changed) {
		return errors.New("the link's topics have just changed")
	}
	reopened, err := p.reopen(ctx, p.mirroring, p.reopens, true)
	if err != nil {
		p.decided = true
		return err
	}
	p.result.Warnings = append(p.result.Warnings, reopened...)
	if p.sharesRegistry {
		if err := p.skipSchemaIDs(ctx, p.mirroring); err != nil {
			return err
		}
	}
	p.decided = true
	for i := range p.mirroring {
		p.mirroring[i].record.CaughtUp = true
	}
	return p.command(ctx, p.req, "mirror promoted", p.mirroring, len(p.named) == 0, mirrorapi.Stopping)
}
