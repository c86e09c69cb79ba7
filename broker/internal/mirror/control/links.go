package control

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/mirror/link"
	"gregor/internal/meta"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

const (
	maxLinks      = 32
	maxNameLength = 64
	// maxLinkBytes leaves room in one node of the metadata. Encryption makes a source a third larger.
	maxLinkBytes = 900 << 10
)

func (m *Manager) create(ctx context.Context, req api.Request, r mirrorapi.LinkRequest) (none mirrorapi.Plan, err error) {
	exists := refuse("link %s exists; give its new options to %s", r.Link, advice.Command("mirror update", r.Link))
	switch workers, err := m.links(ctx); {
	case err != nil:
		return none, err
	case len(r.Link) > maxNameLength || controller.CheckName(r.Link) != nil || r.Link[0] == '-':
		return none, refuse("%.100q cannot name a link; use up to %d letters, digits, '.', '_' and '-'", r.Link, maxNameLength)
	case slices.ContainsFunc(workers, func(w *worker) bool { return w.name == r.Link }):
		return none, exists
	case len(workers) >= maxLinks:
		return none, refuse("the cluster has %d links, which is the limit; delete one", len(workers))
	case r.Source == nil || r.Topics == nil:
		return none, refuse("a new link needs --source and --topics")
	}
	p, err := m.plan(ctx, &stored{Link: link.Link{Name: r.Link}}, r)
	if err != nil || r.ValidateOnly {
		return p.Plan, err
	}
	if err := metatree.Ensure(ctx, m.Tree, link.Root, nil); err != nil {
		return none, err
	}
	err = m.Controller.Commit(ctx,
		meta.CreateOp(link.Path(r.Link), link.Encode(p.next.Link), meta.Persistent),
		meta.CreateOp(link.TopicsPath(r.Link), nil, meta.Persistent),
		meta.CreateOp(link.ACLsPath(r.Link), link.Encode([]string{}), meta.Persistent))
	if errors.Is(err, meta.ErrNodeExists) {
		return none, exists
	}
	if m.audit(req, "mirror link created", err, p.attrs()...); err != nil {
		return none, err
	}
	w, err := m.find(ctx, mirrorapi.Selection{Link: r.Link})
	if err == nil {
		err = w.carryOut(ctx, p)
	}
	if err != nil && len(p.adopted) > 0 {
		return none, refuse("link %s was created, but has not adopted its topics (%v); run %s",
			r.Link, err, advice.Command("mirror update", r.Link, "--adopt"))
	}
	return p.Plan, nil // whichever broker is the controller creates the topics
}

// audit also records a change that has failed, because only the response of the metadata may have been lost.
func (m *Manager) audit(req api.Request, what string, err error, attrs ...any) {
	if err != nil {
		what, attrs = "mirror change not confirmed", append(attrs, "change", what, "error", err)
	}
	m.Audit.Changed(what, req.Sender(), attrs...)
}

func (m *Manager) update(ctx context.Context, req api.Request, r mirrorapi.LinkRequest) (none mirrorapi.Plan, err error) {
	w, err := m.find(ctx, mirrorapi.Selection{Link: r.Link})
	if err != nil {
		return none, err
	}
	before := *w.stored()
	if r.Topics != nil { // promoted topics that were deleted here may be copied anew
		before.records = maps.Clone(before.records)
		maps.DeleteFunc(before.records, func(name string, _ link.Record) bool { return m.Catalog.ByName(name) == nil })
	}
	p, err := m.plan(ctx, &before, r)
	if err != nil {
		return none, err
	}
	if left := slices.DeleteFunc(namesOf(unpromoted(w.topics())), p.next.matchTopic); len(left) > 0 && p.listing != nil {
		p.warn("these topics no longer match, and stay mirrors until you promote or delete them: %s", listed(left))
	}
	if before.Legacy() {
		p.warn("an earlier gregor created the link; with this update it copies all that a new one does, such as schemas, " +
			"all topic settings and the progress of queues")
	}
	if r.ValidateOnly {
		return p.Plan, nil
	}
	if err := w.change(ctx, func(ctx context.Context) error {
		if w.stored().NodeVersion != before.NodeVersion {
			return refuse("link %s has changed during the checks; try again", w.name)
		}
		err := w.storeLink(ctx, func(l *link.Link) { *l = p.next.Link })
		if m.audit(req, "mirror link updated", err, append(p.attrs(), "new_source", r.Source != nil)...); err != nil {
			return err
		}
		return w.forget(ctx, func(link.Record) bool { return r.Topics != nil })
	}); err != nil {
		return none, err
	}
	return p.Plan, w.carryOut(ctx, p)
}

// define applies a request to the definition of a link.
func (m *Manager) define(s *stored, r mirrorapi.LinkRequest) (_ *stored, err error) {
	l := s.Link
	l.Topics, l.Groups = *cmp.Or(r.Topics, &l.Topics), *cmp.Or(r.Groups, &l.Groups)
	l.Exclude = *cmp.Or(r.Exclude, &l.Exclude)
	l.Revision = link.CurrentRevision
	l.Credentials = *cmp.Or(r.Credentials, &l.Credentials)
	l.ExcludeSettings = *cmp.Or(r.ExcludeSettings, &l.ExcludeSettings)
	l.IncludeSettings = *cmp.Or(r.IncludeSettings, &l.IncludeSettings)
	l.ACLs, l.Rate, l.Stopped = *cmp.Or(r.ACLs, &l.ACLs), *cmp.Or(r.Rate, &l.Rate), l.Stopped && r.Topics == nil
	if source := r.Source; source != nil {
		l.Servers, l.Protocol, l.Mechanism = source.Servers, cmp.Or(source.Protocol, "PLAINTEXT"), source.Mechanism
		if l.Source, err = link.Seal(m.Settings(), *source); err != nil {
			return nil, refuse("%v", err)
		}
	}
	switch size := len(link.Encode(l)); {
	case l.Topics == "":
		return nil, refuse("--topics is empty; '.*' matches every topic")
	case l.Rate < 0:
		return nil, refuse("the rate %d is negative; 0 is no limit", l.Rate)
	case size > maxLinkBytes:
		return nil, refuse("the link takes %d bytes, and the limit is %d; use a trust store with only the source's authority",
			size, maxLinkBytes)
	}
	return s.with(l)
}

// carryOut adopts topics, and gives the worker a moment to create the others.
func (w *worker) carryOut(ctx context.Context, p *plan) error {
	if _, err := w.source(ctx); err != nil { // ends a round that waits for an old address
		return err
	}
	if p.request.Adopt {
		if err := w.change(ctx, func(ctx context.Context) error {
			if err := w.takeOver(ctx, p.takeover); err != nil {
				return err
			}
			if _, _, err := w.applyACLs(ctx, p.acls, slices.Collect(maps.Keys(p.adopted))); err != nil {
				return err
			}
			return w.adopt(ctx, p.adopted)
		}); err != nil {
			return err
		}
	}
	w.thoroughDue.Store(true)
	w.sourceDue.send()
	relay.Settle(ctx, func(context.Context) bool {
		return !slices.ContainsFunc(p.Topics, func(t mirrorapi.PlannedTopic) bool { return w.Catalog.ByName(t.Name) == nil })
	})
	return nil
}

// delete removes a link. Its promoted topics, and the offsets and ACLs that it has copied, stay.
func (m *Manager) delete(ctx context.Context, req api.Request, s mirrorapi.Selection) (none mirrorapi.Result, err error) {
	if len(s.Topics) > 0 {
		return none, refuse("a link is deleted as a whole; to discard a mirror topic, delete that topic")
	}
	w, err := m.find(ctx, s)
	if err != nil {
		return none, err
	}
	result := mirrorapi.Result{Link: w.name, Topics: namesOf(w.topics())}
	return result, w.change(ctx, func(ctx context.Context) error {
		if err := w.forget(ctx, func(link.Record) bool { return true }); err != nil {
			return err
		}
		mirrors, records := namesOf(unpromoted(w.topics())), map[string]*link.Record{}
		for name := range w.stored().records {
			if records[name] = nil; m.Catalog.ByName(name) == nil { // it is in the metadata, and about to appear
				mirrors = append(mirrors, name)
			}
		}
		if len(mirrors) > 0 {
			return refuse("link %s still has mirror topics: %s; run %s or %s first, or run %s and delete them",
				w.name, listed(mirrors), advice.Command("mirror promote", "--link", w.name),
				advice.Command("mirror failover", "--link", w.name), advice.Command("mirror pause", "--link", w.name))
		}
		if err := w.storeRecords(ctx, records); err != nil {
			return err
		}
		err := w.deleteNodes(ctx)
		if m.audit(req, "mirror link deleted", err, "link", w.name); err == nil {
			w.end()
		}
		return err
	})
}

// deleteNodes deletes a link that has no records of topics. The caller holds changing.
func (w *worker) deleteNodes(ctx context.Context) error {
	children, err := w.Tree.Children(ctx, link.Path(w.name))
	if err != nil {
		return err
	}
	var ops []meta.Op
	for _, child := range children {
		ops = append(ops, meta.DeleteOp(link.Path(w.name)+"/"+child, meta.AnyVersion))
	}
	return w.wrote(w.Controller.Commit(ctx, append(ops, meta.DeleteOp(link.Path(w.name), meta.AnyVersion))...))
}
