package control

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/remote"
	"gregor/broker/internal/security/acl"
	"gregor/internal/config"
	"gregor/internal/login/lockout"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
)

// plan is a new or changed link that is checked against both clusters before it is stored.
type plan struct {
	mirrorapi.Plan
	manager *Manager
	request mirrorapi.LinkRequest
	next    *stored
	source  *remote.Client
	listing map[string]remote.Topic
	room    int64

	comparison comparison

	added   map[string]remote.Topic // includes adopted
	adopted map[string]remote.Topic
	tiered  map[string]remote.Topic      // the added topics that are tiered at the source
	keys    map[string]map[string]string // of the added topics
	acls    []acl.Rule
	users   map[string]string // the credentials of the source

	takeover takeover
}

func (p *plan) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// attrs describes the link for the audit log.
func (p *plan) attrs() []any {
	l := p.next.Link
	return []any{
		"link", l.Name, "servers", listed(l.Servers), "protocol", l.Protocol, "topics", l.Topics, "groups", l.Groups,
		"exclude", l.Exclude, "acls", l.ACLs, "credentials", l.Credentials, "rate", l.Rate,
		"exclude_settings", l.ExcludeSettings, "include_settings", l.IncludeSettings,
		"adopted", listed(slices.Sorted(maps.Keys(p.adopted))),
	}
}

// plan changes nothing, and never returns nil.
func (m *Manager) plan(ctx context.Context, before *stored, r mirrorapi.LinkRequest) (_ *plan, err error) {
	p := &plan{manager: m, request: r, added: map[string]remote.Topic{}, adopted: map[string]remote.Topic{}}
	p.SourceClusterID, p.Topics = before.ClusterID, []mirrorapi.PlannedTopic{}
	if p.next, err = m.define(before, r); err != nil {
		return p, err
	}
	// A change of the rate, or one that only copies less, must work while the source is down.
	isBare := r.Rate == nil && r.Groups == nil && r.ACLs == nil && r.Credentials == nil
	if !isBare && r.Source == nil && r.Topics == nil && r.Exclude == nil && !r.Adopt &&
		r.ExcludeSettings == nil && r.IncludeSettings == nil && (r.Credentials == nil || !*r.Credentials) &&
		(r.Groups == nil || *r.Groups == "") && (r.ACLs == nil || !*r.ACLs) {
		return p, nil
	}
	if p.source, err = m.connect(p.next.Link, new(lockout.Guard)); err != nil {
		return p, refuse("%v", err)
	}
	defer p.source.Close()
	p.source.Impatient = true
	for _, check := range []func(context.Context) error{
		m.checkCapable, p.checkSource, p.includeNeeded, p.checkNames, p.checkTopics, p.checkOverlap, p.checkSpace,
		p.checkGroups, p.checkACLs, p.checkCredentials, p.planTakeover, p.compare,
	} {
		if err := check(ctx); errors.Is(err, controller.ErrNotController) {
			return p, noController()
		} else if err != nil {
			return p, refuse("%v", err)
		}
	}
	return p, nil
}

func (p *plan) includeNeeded(ctx context.Context) error {
	p.comparison = comparison{
		here: &p.manager.Config, definition: p.next, client: p.source, listing: p.listing, planning: true, thorough: true,
	}
	p.comparison.includeNeeded(ctx)
	p.next = p.comparison.definition
	return nil
}

// compare names what the link is going to leave behind.
func (p *plan) compare(ctx context.Context) error {
	c := &p.comparison
	for _, name := range slices.Sorted(maps.Keys(p.listing)) {
		if _, added := p.added[name]; added || p.manager.isMirroring(p.next.Name, name) {
			c.names = append(c.names, name)
		}
	}
	for _, of := range carriers() {
		if err := c.compareKind(ctx, of); err != nil {
			return err
		}
	}
	p.Warnings = append(p.Warnings, p.Advice.AddAll(p.next.sentences(c.gaps))...)
	return nil
}

func (p *plan) checkSource(ctx context.Context) (err error) {
	if p.room, err = p.manager.checkFitness(ctx, p.next.Link); err != nil {
		return err
	}
	switch p.listing, err = p.source.Topics(ctx, nil); {
	case errors.Is(err, remote.ErrOtherCluster):
		return fmt.Errorf("%w; %s", err, link.OtherClusterAdvice)
	case err != nil:
		return fmt.Errorf("broker %d cannot read the source: %w", p.manager.Self().Cluster().Self, err)
	case p.source.ClusterID() == p.manager.Controller.ClusterID():
		return fmt.Errorf("the source is this cluster itself (cluster id %s); check bootstrap.servers in its file",
			p.source.ClusterID())
	}
	p.SourceClusterID, p.next.ClusterID = p.source.ClusterID(), p.source.ClusterID()
	if s := p.request.Source; s != nil && link.HasSecrets(*s) && !p.next.Encrypted() {
		p.warn("the source's login is stored unencrypted in the data directory; to encrypt it, set " +
			"password.encoder.secret and restart the broker")
	}
	if n := len(p.source.Brokers()); p.request.Source != nil && n > 1 && len(p.next.Servers) == 1 {
		p.warn("bootstrap.servers has one address for the source's %d brokers; unless it leads to all of them, list more, "+
			"or a broker that restarts here copies nothing while that one is down", n)
	}
	return checkSize(p.next, p.listing)
}

func (p *plan) checkNames(context.Context) error {
	if p.next.Stopped || p.next.Paused {
		p.warn("the link is paused or stopped, so it adds no topics")
		return nil
	}
	free, taken := p.manager.candidates(p.next, p.listing)
	switch {
	case p.request.Adopt:
	case len(taken) > 0 && p.request.Topics != nil:
		return fmt.Errorf("these topics already exist here: %s; delete them or name them in --exclude; if the source "+
			"was copied from them, --adopt continues them in place", listed(taken))
	default:
		taken = nil
	}
	for _, name := range taken {
		if err := p.checkAdoptable(p.listing[name]); err != nil {
			return fmt.Errorf("topic %s cannot be adopted: %w", name, err)
		}
		p.adopted[name] = p.listing[name]
	}
	for _, name := range append(free, taken...) {
		p.added[name] = p.listing[name]
	}
	if p.request.Adopt && len(p.adopted) == 0 {
		p.warn("no topic is adopted; one that this link has promoted needs a new link")
	}
	if len(p.added) == 0 && len(p.next.records) == 0 {
		p.warn("no topic matches %.200q yet, of the %d that the link's user may describe at the source; the pattern is a "+
			"regular expression for whole names", p.next.Topics, len(p.listing))
	}
	return nil
}

func (p *plan) checkAdoptable(source remote.Topic) error {
	switch local := p.manager.Catalog.ByName(source.Name); {
	case local == nil:
		return errors.New("it has just been deleted; try again")
	case local.Config().Mirror != "":
		return errors.New("it is a mirror of another link; promote it first")
	case local.Config().Restoring:
		return errors.New("it is being restored from an archive; let that finish")
	case len(local.Partitions()) > len(source.Leaders):
		return fmt.Errorf("it has %d partitions here and %d at the source; delete it to copy it anew",
			len(local.Partitions()), len(source.Leaders))
	}
	return nil
}

// checkTopics checks the rights on the link's old and new topics, and that the new ones can be created here.
func (p *plan) checkTopics(ctx context.Context) error {
	names := slices.Sorted(maps.Keys(p.added))
	var old []string
	for name := range p.next.records {
		if p.request.Source != nil && p.manager.isMirroring(p.next.Name, name) {
			old = append(old, name)
		}
	}
	if err := p.source.CheckReadable(ctx, append(old, names...)); err != nil {
		return err
	}
	if _, err := p.source.Ends(ctx, p.added); err != nil { // reaches each leader at its advertised address
		return err
	}
	settings, err := p.source.Settings(ctx, names, nil)
	if err != nil {
		return err
	}
	p.tiered = map[string]remote.Topic{}
	var forgetful []string
	for _, name := range names {
		switch _, adopted := p.adopted[name]; {
		case settings[name].Err != nil:
			return fmt.Errorf("reading the settings of topic %s: %w", name, settings[name].Err)
		case adopted && settings[name].Values[topickey.Mirror] != "":
			return fmt.Errorf("topic %s is still a mirror at the source, so neither side would take writes; promote it "+
				"there first", name)
		}
		if settings[name].Values[config.TieringKey] == "true" {
			p.tiered[name] = p.added[name]
		}
		if dropsTombstonesEarly(settings[name].Values) {
			forgetful = append(forgetful, name)
		}
	}
	if len(forgetful) > 0 {
		p.warn("these compacted topics keep tombstones for less than an hour, and fail if the copy is behind for longer "+
			"than they do: %s; raise their delete.retention.ms at the source", listed(forgetful))
	}
	return p.checkCreation(ctx, settings)
}

func (p *plan) checkCreation(ctx context.Context, settings map[string]remote.Settings) error {
	planner := p.manager.newKeyPlanner(p.next)
	if _, err := planner.preview(ctx, p.listing, settings); err != nil {
		return err
	}
	p.keys = planner.planned
	var mirrors []controller.NewTopic
	for _, name := range slices.Sorted(maps.Keys(p.added)) {
		if _, adopted := p.adopted[name]; !adopted {
			mirrors = append(mirrors, newMirror(p.added[name], p.keys[name]))
		}
	}
	for step := range creationSteps(mirrors) {
		if err := p.manager.createMirrors(ctx, p.next.Name, step, true); err != nil {
			return err
		}
	}
	return nil
}

func dropsTombstonesEarly(settings map[string]string) bool {
	ms, err := strconv.ParseInt(settings["delete.retention.ms"], 10, 64)
	return err == nil && ms >= 0 && ms < time.Hour.Milliseconds() && strings.Contains(settings["cleanup.policy"], "compact")
}

func (p *plan) checkOverlap(ctx context.Context) error {
	if len(p.adopted) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(p.adopted))
	histories, err := readHistories(ctx, p.source, names)
	if err != nil {
		return err
	}
	reasons, err := p.manager.withoutOverlap(ctx, p.source, names, histories)
	for _, name := range names {
		if err == nil && reasons[name] != "" {
			return fmt.Errorf("topic %s cannot be adopted: %s", name, reasons[name])
		}
	}
	return err
}

func (p *plan) checkGroups(ctx context.Context) error {
	if p.next.Groups == "" {
		return nil
	}
	groups, err := p.source.Groups(ctx, p.next.matchGroup, nil)
	if p.Groups = len(groups); err == nil {
		// DESCRIBE on the cluster lists all groups, but does not allow reading their offsets.
		err = p.source.Offsets(ctx, remote.OffsetQuery{Groups: groups, Topic: func(string) bool { return false }}, nil)
	}
	switch {
	case errors.As(err, new(remote.Denial)):
		return err
	case err != nil:
		p.warn("not all groups could be read: %v", err)
	case len(groups) == 0:
		if shares, err := p.source.ShareGroups(ctx, p.next.matchGroup, nil); err == nil && len(shares) == 0 {
			p.warn("no group matches %.200q yet; the link sees only the groups that its user may describe", p.next.Groups)
		}
	}
	return nil
}

func (p *plan) checkACLs(ctx context.Context) (err error) {
	if p.next.ACLs {
		p.acls, err = p.manager.readACLs(ctx, p.source)
	}
	return err
}
