package aclstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/security/acl"
	"gregor/internal/meta"
)

// Node is what is stored for one pattern.
type Node struct {
	Pattern acl.Pattern
	Entries []acl.Entry
	// Unreadable says why the data is not understood. Entries is empty then.
	Unreadable error

	exists  bool
	version int32
}

// Patterns returns the patterns that have a node.
func Patterns(ctx context.Context, tree meta.Tree) (patterns []acl.Pattern, err error) {
	for _, f := range folders() {
		children, err := tree.Children(ctx, f.path())
		if err != nil && !errors.Is(err, meta.ErrNoNode) {
			return nil, fmt.Errorf("listing the ACLs: %w", err)
		}
		for _, child := range children {
			if p, ok := f.pattern(child); ok {
				patterns = append(patterns, p)
			}
		}
	}
	return patterns, nil
}

func folders() (all []folder) {
	for t := kmsg.ACLResourceTypeTopic; t <= kmsg.ACLResourceTypeUser; t++ {
		for _, kind := range []kmsg.ACLResourcePatternType{acl.Literal, acl.Prefixed} {
			all = append(all, folder{t, kind, false}, folder{t, kind, true})
		}
	}
	return all
}

// Read returns a node for each pattern. It has no entries if nothing is stored.
func Read(ctx context.Context, tree meta.Tree, patterns []acl.Pattern) ([]Node, error) {
	nodes := make([]Node, len(patterns))
	err := controller.InParallel(len(patterns), func(i int) error {
		n, path := &nodes[i], Path(patterns[i])
		n.Pattern = patterns[i]
		data, version, err := tree.Get(ctx, path)
		if errors.Is(err, meta.ErrNoNode) || errors.Is(err, meta.ErrBadPath) {
			return nil
		} else if err != nil {
			return fmt.Errorf("reading the ACLs: %w", err)
		}
		n.exists, n.version = true, version
		if n.Entries, err = Decode(n.Pattern, data); err != nil {
			n.Unreadable = fmt.Errorf("the ACLs in %s cannot be read: %w", path, err)
		}
		return nil
	})
	return nodes, err
}

// ReadAll returns the nodes of all patterns.
func ReadAll(ctx context.Context, tree meta.Tree) ([]Node, error) {
	patterns, err := Patterns(ctx, tree)
	if err != nil {
		return nil, err
	}
	return Read(ctx, tree, patterns)
}
