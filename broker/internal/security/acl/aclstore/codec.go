package aclstore

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
)

const (
	literalRoot  = "/kafka-acl"
	prefixedRoot = "/kafka-acl-extended/prefixed"
	escapedRoot  = "/gregor/acls"

	// LiteralChanges and PrefixedChanges are the parents of the notifications.
	LiteralChanges  = "/kafka-acl-changes"
	PrefixedChanges = "/kafka-acl-extended-changes"
)

// Portable reports whether Kafka can keep a pattern in ZooKeeper, which restricts the names of nodes.
func Portable(p acl.Pattern) bool {
	return p.Name != "." && p.Name != ".." && !strings.ContainsFunc(p.Name, func(r rune) bool {
		return r == '/' || unicode.IsControl(r) || 0xd800 <= r && r <= 0xf8ff || r >= 0xfff0
	})
}

// folder is the parent of the nodes of one type and kind of pattern.
type folder struct {
	resourceType kmsg.ACLResourceType
	kind         kmsg.ACLResourcePatternType
	escaped      bool
}

func (f folder) path() string {
	root := literalRoot
	switch {
	case f.escaped:
		root = escapedRoot + "/" + strings.ToLower(f.kind.String())
	case f.kind == acl.Prefixed:
		root = prefixedRoot
	}
	return root + "/" + pascalCase(f.resourceType.String())
}

// pattern returns the pattern of a child. Ok is false for a name that Path does not produce.
func (f folder) pattern(child string) (p acl.Pattern, ok bool) {
	p = acl.Pattern{Type: f.resourceType, Kind: f.kind, Name: child}
	if f.escaped {
		p.Name, _ = url.PathUnescape(child)
	}
	return p, p.Name != "" && Path(p) == f.path()+"/"+child
}

// PatternAt is the inverse of Path. Ok is false for any other node.
func PatternAt(node string) (p acl.Pattern, ok bool) {
	parent, child := path.Split(node)
	if !strings.HasPrefix(parent, literalRoot) && !strings.HasPrefix(parent, escapedRoot) {
		return p, false
	}
	for _, f := range folders() {
		if f.path()+"/" == parent {
			return f.pattern(child)
		}
	}
	return p, false
}

// Path returns the node of a pattern.
func Path(p acl.Pattern) string {
	f, name := folder{p.Type, p.Kind, !Portable(p)}, p.Name
	if f.escaped {
		name = strings.ReplaceAll(url.PathEscape(name), ".", "%2E")
	}
	return f.path() + "/" + name
}

// pascalCase turns DESCRIBE_CONFIGS into DescribeConfigs.
func pascalCase(name string) string {
	var b strings.Builder
	for word := range strings.SplitSeq(name, "_") {
		b.WriteString(word[:1])
		b.WriteString(strings.ToLower(word[1:]))
	}
	return b.String()
}

type storedNode struct {
	Version int           `json:"version"`
	ACLs    []storedEntry `json:"acls"`
}

type storedEntry struct {
	Principal  string  `json:"principal"`
	Permission string  `json:"permissionType"`
	Operation  string  `json:"operation"`
	Host       *string `json:"host"`
}

// Encode returns the data of a node with these entries.
func Encode(entries []acl.Entry) []byte {
	node := storedNode{Version: 1, ACLs: make([]storedEntry, len(entries))}
	for i, e := range entries {
		node.ACLs[i] = storedEntry{
			e.Principal, pascalCase(e.Permission.String()), pascalCase(api.OperationName(e.Operation)), &e.Host,
		}
	}
	data, _ := json.Marshal(node) // strings and numbers cannot fail
	return data
}

// Decode returns the distinct entries of a node, or an error if any part of it is not understood.
func Decode(p acl.Pattern, data []byte) ([]acl.Entry, error) {
	if len(data) == 0 {
		return nil, nil // as in Kafka
	}
	var node storedNode
	if err := json.Unmarshal(data, &node); err != nil {
		return nil, err
	}
	if node.Version != 1 || node.ACLs == nil {
		return nil, errors.New(`it does not have "version":1 and a list "acls"`)
	}
	entries := make([]acl.Entry, 0, len(node.ACLs))
	seen := make(map[acl.Entry]bool, len(node.ACLs))
	for i, stored := range node.ACLs {
		if stored.Host == nil {
			return nil, fmt.Errorf("entry %d has no host", i+1)
		}
		e := acl.Entry{Principal: stored.Principal, Host: *stored.Host, Operation: parseOperation(stored.Operation)}
		e.Permission, _ = kmsg.ParseACLPermissionType(stored.Permission) // CheckForm rejects UNKNOWN
		if err := (acl.Rule{Pattern: p, Entry: e}).CheckForm(); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
		if !seen[e] {
			seen[e], entries = true, append(entries, e)
		}
	}
	return entries, nil
}

func parseOperation(name string) kmsg.ACLOperation {
	op, err := kmsg.ParseACLOperation(name)
	if err != nil && strings.EqualFold(strings.ReplaceAll(name, "_", ""), "TwoPhaseCommit") {
		return api.TwoPhaseCommit
	}
	return op
}

type prefixedChange struct {
	Version      int    `json:"version"`
	ResourceType string `json:"resourceType"`
	Name         string `json:"name"`
	PatternType  string `json:"patternType"`
}

// encodeChange returns the prefix and the data of the notification for a pattern.
func encodeChange(p acl.Pattern) (prefix string, data []byte) {
	const name = "/acl_changes_"
	if p.Kind == acl.Literal {
		return LiteralChanges + name, []byte(p.Type.String() + ":" + p.Name)
	}
	data, _ = json.Marshal(prefixedChange{1, p.Type.String(), p.Name, p.Kind.String()}) // cannot fail
	return PrefixedChanges + name, data
}

// DecodeChange returns the pattern that a notification below parent names.
func DecodeChange(parent string, data []byte) (acl.Pattern, error) {
	change := prefixedChange{PatternType: acl.Literal.String()}
	if parent == LiteralChanges {
		change.ResourceType, change.Name, _ = strings.Cut(string(data), ":")
	} else if err := json.Unmarshal(data, &change); err != nil {
		return acl.Pattern{}, err
	}
	p := acl.Pattern{Name: change.Name}
	p.Type, _ = kmsg.ParseACLResourceType(change.ResourceType) // CheckForm rejects UNKNOWN
	p.Kind, _ = kmsg.ParseACLResourcePatternType(change.PatternType)
	return p, acl.Rule{Pattern: p, Entry: acl.DenyAll()}.CheckForm()
}
