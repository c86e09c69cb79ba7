package adopt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

// wantSecurity fills w with the ACLs, credentials and tokens of the tree.
func (l *Leave) wantSecurity(ctx context.Context, w *kraft.Wanted, left *Left) error {
	nodes, err := l.readACLs(ctx, l.Release, left)
	if err != nil {
		return err
	}
	w.Security = new(kraft.Security)
	for _, n := range nodes {
		for _, e := range n.Entries {
			w.Security.ACLs = append(w.Security.ACLs, kraft.ACL{
				ResourceType: int8(n.Pattern.Type), PatternType: int8(n.Pattern.Kind), ResourceName: n.Pattern.Name,
				Principal: e.Principal, Host: e.Host, Operation: int8(e.Operation), Permission: int8(e.Permission),
			})
		}
	}
	if w.Security.Credentials, err = credentialsOf(ctx, l.Tree); err != nil {
		return err
	}
	if w.Security.Tokens, err = tokensOf(ctx, l.Tree); err != nil {
		return err
	}
	_, _, err = l.Tree.Get(ctx, securityImportedPath)
	if w.KeepSecurity = errors.Is(err, meta.ErrNoNode); w.KeepSecurity {
		return nil
	}
	return err
}

// noteSecurity says where Kafka's ACLs, credentials and tokens differ from those of the tree after an export.
func (left *Left) noteSecurity(done kraft.Written) {
	if done.SecurityKept > 0 {
		left.Changed = append(left.Changed, fmt.Sprintf("Kafka keeps %d ACLs, SCRAM credentials or delegation tokens "+
			"that gregor does not have and has not imported; check them with Kafka's tools", done.SecurityKept))
	}
	if done.SecurityLeftOut > 0 {
		left.Changed = append(left.Changed, fmt.Sprintf("%d SCRAM credentials or delegation tokens are left out: "+
			"they need metadata.version 3.5-IV2 and 3.6-IV2", done.SecurityLeftOut))
	}
}

// readACLs returns the ACLs in the form that a release of Kafka needs. It fails if something that is denied here might
// be allowed there.
func (l *Leave) readACLs(ctx context.Context, release string, left *Left) ([]aclstore.Node, error) {
	nodes, err := aclstore.ReadAll(ctx, l.Tree)
	if err != nil {
		return nil, err
	}
	ranges := 0
	for i, n := range nodes {
		if n.Unreadable != nil {
			return nil, fmt.Errorf("%w; start gregor, %w", n.Unreadable, aclstore.ErrUnreadable)
		}
		nodes[i].Entries = slices.DeleteFunc(n.Entries, func(e acl.Entry) bool {
			return isOlder(release, "4.0") && e.Operation == api.TwoPhaseCommit // no such request, and the name is rejected
		})
		for j, e := range nodes[i].Entries {
			host, isRange := acl.JavaHost(e.Host)
			nodes[i].Entries[j].Host = host
			if !isRange {
				continue
			}
			if ranges++; e.Permission == acl.Deny && isOlder(release, "4.4") {
				return nil, fmt.Errorf("the ACL %q would deny nothing, because Kafka before 4.4 has no ranges of hosts; "+
					"start gregor and replace it by ACLs for single addresses", acl.Rule{Pattern: n.Pattern, Entry: e})
			}
		}
	}
	if ranges > 0 {
		left.Changed = append(left.Changed, fmt.Sprintf("%d ACLs have a range of hosts, which never matches in Kafka "+
			"before 4.4: there they neither allow nor deny", ranges))
	}
	return nodes, nil
}

// isOlder compares two releases that kraft.Release knows. Their numbers have one digit each.
func isOlder(release, than string) bool { return release < than }

func credentialsOf(ctx context.Context, tree meta.Tree) (all []kraft.Credential, err error) {
	entities, err := controller.ReadEntities(ctx, tree)
	if err != nil {
		return nil, fmt.Errorf("reading the users: %w", err)
	}
	for _, e := range entities {
		for _, m := range scram.Mechanisms() {
			text, ok := e.Keys[m.String()]
			if !ok {
				continue
			}
			owner, pathErr := quota.EntityAt(e.Path)
			c, err := scram.Decode(text)
			if err := errors.Join(pathErr, err); err != nil {
				return nil, fmt.Errorf("metadata node %s: %s: %w; set the user's password again", e.Path, m, err)
			}
			if owner == (quota.Entity{User: owner.User}) {
				all = append(all, kraft.Credential{
					User: owner.User, Mechanism: int8(m),
					Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations,
				})
			}
		}
	}
	return all, nil
}

func tokensOf(ctx context.Context, tree meta.Tree) (all []kraft.Token, err error) {
	ids, err := tree.Children(ctx, tokens.Root)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return nil, fmt.Errorf("reading the delegation tokens: %w", err)
	}
	for _, id := range ids {
		data, _, err := tree.Get(ctx, tokens.Path(id))
		if err != nil {
			return nil, fmt.Errorf("reading the delegation tokens: %w", err)
		}
		t, err := tokens.Decode(data)
		if err != nil {
			return nil, fmt.Errorf("metadata node %s: %w", tokens.Path(id), err)
		}
		all = append(all, kraft.Token(t))
	}
	return all, nil
}

// lastWithZooKeeper is the last release of Kafka that can use ZooKeeper.
const lastWithZooKeeper = "3.9"

// securityNodes puts the ACLs and tokens. The SCRAM credentials are in the nodes of their users.
func (l *Leave) securityNodes(ctx context.Context, put func(path string, data []byte) error, left *Left) error {
	acls, err := l.readACLs(ctx, lastWithZooKeeper, left)
	if err != nil {
		return err
	}
	all, err := tokensOf(ctx, l.Tree)
	if err != nil {
		return err
	}
	nodes := map[string][]byte{}
	for _, n := range acls {
		if !aclstore.Portable(n.Pattern) {
			return fmt.Errorf("ZooKeeper cannot hold the ACLs of %q; start gregor and replace them by ACLs on a prefix, "+
				"or export to KRaft", n.Pattern)
		}
		// zookeeper-shell has no escapes, but JSON has.
		nodes[aclstore.Path(n.Pattern)] = bytes.ReplaceAll(aclstore.Encode(n.Entries), []byte("'"), []byte(`\u0027`))
	}
	for _, t := range all {
		nodes[tokens.Path(t.ID)] = tokens.Encode(tokens.Token(t))
	}
	paths := slices.Sorted(maps.Keys(nodes))
	for _, path := range append(metatree.Parents(paths), paths...) {
		word := path
		if strings.Contains(path, " ") {
			if word = "'" + path + "'"; strings.Contains(path, "'") {
				return fmt.Errorf("node %s: %w", path, errKey)
			}
		}
		if err := put(word, nodes[path]); err != nil {
			return err
		}
	}
	if len(acls) > 0 {
		left.Changed = append(left.Changed, "if ZooKeeper already has ACLs, they are replaced on the resources that "+
			"have ACLs in gregor, even if they deny, and stay on the others")
	}
	return nil
}
