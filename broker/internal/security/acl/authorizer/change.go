package authorizer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/internal/meta"
)

// batch collects the edits of one request, so that each pattern is written once.
type batch struct {
	edits     []*aclstore.Edit
	byPattern map[acl.Pattern]*aclstore.Edit
}

func (b *batch) edit(p acl.Pattern) *aclstore.Edit {
	if b.byPattern == nil {
		b.byPattern = map[acl.Pattern]*aclstore.Edit{}
	}
	if b.byPattern[p] == nil {
		b.byPattern[p] = &aclstore.Edit{Pattern: p}
		b.edits = append(b.edits, b.byPattern[p])
	}
	return b.byPattern[p]
}

// create adds rules and returns an error or nil for each. Adding one that exists succeeds.
func (a *Authorizer) create(ctx context.Context, req api.Request, rules []acl.Rule) []error {
	errs := make([]error, len(rules))
	var b batch
	for i, r := range rules {
		if errs[i] = a.checkNew(r); errs[i] == nil {
			e := b.edit(r.Pattern)
			e.Add = append(e.Add, r.Entry)
		}
	}
	a.changing.Lock()
	defer a.changing.Unlock()
	err := a.syncWithLeader(ctx) // a rule that another broker has just deleted must not count as existing
	if err == nil {
		a.commit(ctx, req.Sender(), "ACL added", b.edits)
	}
	for i, r := range rules {
		if errs[i] == nil {
			errs[i] = cmp.Or(err, b.byPattern[r.Pattern].Err)
		}
	}
	return errs
}

// maxText is the longest text of a new rule, in bytes. Even percent-encoded, a name then fits into a path.
const maxText = 4096

func (a *Authorizer) checkNew(r acl.Rule) error {
	if err := r.Check(); err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	if max(len(r.Name), len(r.Principal), len(r.Host)) > maxText {
		return kafkaerr.New(kerr.InvalidRequest, "the resource name, the principal or the host is longer than %d bytes", maxText)
	}
	if !utf8.ValidString(r.Name) || !utf8.ValidString(r.Principal) || !utf8.ValidString(r.Host) {
		return kafkaerr.New(kerr.InvalidRequest, "the resource name, the principal or the host is not valid UTF-8")
	}
	if a.session != nil && !aclstore.Portable(r.Pattern) {
		return kafkaerr.New(kerr.InvalidRequest, "a cluster's metadata cannot hold ACLs for the name %.200q; "+
			"use a prefix of it without slashes and control characters", r.Name)
	}
	return nil
}

// deletion is the outcome for one rule that a filter has selected.
type deletion struct {
	acl.Rule
	edit *aclstore.Edit
}

// remove deletes the rules that filters select. A rule that several of them select is reported for the first.
func (a *Authorizer) remove(ctx context.Context, req api.Request, filters []acl.Filter) ([][]deletion, error) {
	a.changing.Lock()
	defer a.changing.Unlock()
	if err := a.syncWithLeader(ctx); err != nil { // a rule that another broker has just added must not survive
		return nil, err
	}
	var b batch
	deletions := make([][]deletion, len(filters))
	taken := map[acl.Rule]bool{}
	for i, f := range filters {
		if !f.Valid() {
			continue
		}
		for _, r := range a.rules.Load().Select(f) {
			if !taken[r] {
				e := b.edit(r.Pattern)
				taken[r], e.Remove = true, append(e.Remove, r.Entry)
				deletions[i] = append(deletions[i], deletion{r, e})
			}
		}
	}
	a.commit(ctx, req.Sender(), "ACL deleted", b.edits)
	return deletions, nil
}

// syncWithLeader brings this broker's ZooKeeper server, which may lag behind, and then the rules up to date. The caller
// holds a.changing.
func (a *Authorizer) syncWithLeader(ctx context.Context) error {
	if a.session == nil {
		return nil
	}
	err := a.session.Sync(ctx)
	if err == nil {
		err = a.catchUp(ctx)
	}
	if err != nil {
		a.events.Notify(aclstore.LiteralChanges)
	}
	return err
}

// commit stores edits, puts them into force and logs them. The caller holds a.changing.
func (a *Authorizer) commit(ctx context.Context, by slog.Attr, what string, edits []*aclstore.Edit) {
	// A client that hangs up must not leave the tree with changes that are not in force.
	ctx = context.WithoutCancel(ctx)
	aclstore.Writer{Tree: a.config.Tree, Notify: a.session != nil}.Apply(ctx, edits)
	var nodes, added []aclstore.Node
	for _, e := range edits {
		if e.Err == nil {
			nodes = append(nodes, e.Node)
		}
	}
	a.publish(a.rules.Load(), nodes)
	for _, e := range edits {
		a.logEdit(what, by, e)
		e.Err = explainFailure(e)
		if len(e.Add) > 0 {
			added = append(added, aclstore.Node{Pattern: e.Pattern, Entries: e.Changed})
		}
	}
	a.report(added)
}

// logEdit also writes an edit to the audit log if the tree has failed, because only its response may have been lost.
func (a *Authorizer) logEdit(what string, by slog.Attr, e *aclstore.Edit) {
	rule := func(entry acl.Entry) string { return acl.Rule{Pattern: e.Pattern, Entry: entry}.String() }
	for _, entry := range e.Changed {
		a.config.Audit.Changed(what, by, "acl", rule(entry))
	}
	if e.Err == nil || errors.Is(e.Err, meta.ErrTooLarge) || errors.Is(e.Err, aclstore.ErrUnreadable) {
		return
	}
	for _, entry := range slices.Concat(e.Add, e.Remove) {
		a.config.Audit.Changed("ACL change not confirmed", by, "change", what, "acl", rule(entry), "error", e.Err)
	}
}

func explainFailure(e *aclstore.Edit) error {
	switch {
	case errors.Is(e.Err, meta.ErrTooLarge):
		return kafkaerr.New(kerr.InvalidRequest, "the ACLs of %s would be larger than the 1 MiB of a metadata node; "+
			"use fewer principals or hosts on this resource", e.Pattern)
	case errors.Is(e.Err, aclstore.ErrUnreadable):
		return kafkaerr.New(kerr.InvalidRequest, "%v", e.Err)
	}
	return e.Err
}
