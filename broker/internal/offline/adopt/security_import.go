package adopt

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/internal/admin/inventory"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

// securityImportedPath exists in a tree that began with the ACLs, credentials and tokens of Kafka's metadata. Only then
// does an export know that what the tree lacks has been deleted: early releases imported none of them.
const securityImportedPath = "/gregor/security_imported"

// planSecurity takes over the ACLs, credentials and tokens.
func (in *inspection) planSecurity(s kraft.Security) {
	p := in.plan
	for _, a := range s.ACLs {
		if err := ruleOf(a).CheckForm(); err != nil { // leaving it out might allow what it denies
			p.block(fmt.Sprintf("the ACL %q is not understood (%v); delete it in Kafka first", ruleOf(a), err))
		} else if !meta.ValidPath(aclstore.Path(ruleOf(a).Pattern)) {
			p.block(fmt.Sprintf("the ACL %.200q has too long a name; delete it in Kafka first", ruleOf(a)))
		} else {
			p.security.ACLs = append(p.security.ACLs, a)
		}
	}
	for _, c := range s.Credentials {
		if !scram.Mechanism(c.Mechanism).Valid() || c.User == "" {
			p.Lost = append(p.Lost, fmt.Sprintf("the SCRAM credential of user %q with mechanism %d", c.User, c.Mechanism))
		} else {
			p.security.Credentials = append(p.security.Credentials, c)
		}
	}
	for _, t := range s.Tokens {
		if strings.Contains(t.ID, "/") || !meta.ValidPath(tokens.Path(t.ID)) {
			p.Lost = append(p.Lost, fmt.Sprintf("a delegation token of %q, whose id is not valid", t.Owner))
		} else {
			p.security.Tokens = append(p.security.Tokens, t)
		}
	}
}

// noteSecurity says what the settings have to add to the metadata, or expect of it in vain.
func (in *inspection) noteSecurity() error {
	p, authorizer := in.plan, config.Merge(in.Settings...)["authorizer.class.name"] != ""
	if !p.KRaft && !in.metadataLost { // every start checks that case
		var flags []string
		if len(in.Configs.Topics) > 0 || in.Configs.Rest != nil {
			flags = []string{inventory.ConfigsFlag}
		}
		p.Lost = append(p.Lost, inventory.Notices(inventory.ImportZooKeeper, flags...)...)
		if authorizer && in.server.Authorization.AllowIfNoACL {
			p.block("the ACLs are in ZooKeeper, and without them allow.everyone.if.no.acl.found=true would open every " +
				"topic to everyone; use gregor data meta import instead, or set it to false and add the ACLs again")
		}
	}
	p.protection = protection.Imported(in.server, len(p.security.ACLs) > 0)
	if !authorizer && len(p.security.ACLs) > 0 {
		p.Notes = append(p.Notes, "the ACLs are enforced only if gregor runs with authorizer.class.name, "+
			"so it does not start without that key")
	}
	return nil
}

func ruleOf(a kraft.ACL) acl.Rule {
	return acl.Rule{
		Pattern: acl.Pattern{
			Type: kmsg.ACLResourceType(a.ResourceType), Kind: kmsg.ACLResourcePatternType(a.PatternType), Name: a.ResourceName,
		},
		Entry: acl.Entry{
			Principal: a.Principal, Host: a.Host,
			Operation: kmsg.ACLOperation(a.Operation), Permission: kmsg.ACLPermissionType(a.Permission),
		},
	}
}

// securityNodes returns the operations that create the nodes of the ACLs, the tokens and the protection.
func (p *Plan) securityNodes() (ops []meta.Op) {
	entries := map[string][]acl.Entry{}
	for _, a := range p.security.ACLs {
		rule := ruleOf(a)
		path := aclstore.Path(rule.Pattern)
		entries[path] = append(entries[path], rule.Entry)
	}
	nodes := map[string][]byte{}
	if p.KRaft {
		nodes[securityImportedPath] = nil
	}
	if p.protection.Secured() {
		nodes[protection.Path] = p.protection.Encode()
	}
	for path := range entries {
		nodes[path] = aclstore.Encode(entries[path])
	}
	for _, t := range p.security.Tokens {
		nodes[tokens.Path(t.ID)] = tokens.Encode(tokens.Token(t))
	}
	paths := slices.Sorted(maps.Keys(nodes))
	for _, path := range append(metatree.Parents(paths), paths...) {
		ops = append(ops, meta.CreateOp(path, nodes[path], meta.Persistent))
	}
	return ops
}

// entities returns the quotas with the SCRAM credentials, since a user has one node for both.
func (p *Plan) entities() (all []controller.Entity) {
	keys := map[string]map[string]string{}
	for _, e := range p.Quotas {
		keys[e.Path] = maps.Clone(e.Keys)
	}
	for _, c := range p.security.Credentials {
		path := quota.Entity{User: c.User}.Path()
		if keys[path] == nil {
			keys[path] = map[string]string{}
		}
		stored := scram.Credential{Salt: c.Salt, StoredKey: c.StoredKey, ServerKey: c.ServerKey, Iterations: c.Iterations}
		keys[path][scram.Mechanism(c.Mechanism).String()] = stored.Encode()
	}
	for _, path := range slices.Sorted(maps.Keys(keys)) {
		all = append(all, controller.Entity{Path: path, Keys: keys[path]})
	}
	return all
}
