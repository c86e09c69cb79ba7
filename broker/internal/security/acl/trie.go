package acl

import (
	"slices"
	"strings"
)

// trie is an immutable radix tree of the patterns of one type of resource. One walk along a name finds its literal
// pattern and all of its prefixes. A change copies only the nodes on the way to its name. Nil is the empty tree.
type trie struct {
	label             string // the part of the name between the parent and this node; empty at the root
	firsts            string // the first byte of each child's label, sorted
	children          []*trie
	literal, prefixed *ruleList
}

// child returns the child whose label starts rest, and what is left of rest. The child is nil if there is none.
func (t *trie) child(rest string) (*trie, string) {
	if rest == "" {
		return nil, ""
	}
	i := strings.IndexByte(t.firsts, rest[0])
	if i < 0 {
		return nil, ""
	}
	rest, ok := strings.CutPrefix(rest, t.children[i].label)
	if !ok {
		return nil, ""
	}
	return t.children[i], rest
}

// find returns the node of a name, or nil.
func (t *trie) find(name string) *trie {
	for t != nil && name != "" {
		t, name = t.child(name)
	}
	return t
}

// with returns a tree in which change has been applied to the node of a name, which is relative to t.
func (t *trie) with(name string, change func(*trie)) *trie {
	var copied trie
	if t != nil {
		copied = *t
	}
	if name == "" {
		change(&copied)
		return &copied
	}
	i, found := slices.BinarySearch([]byte(copied.firsts), name[0])
	child, end := &trie{label: name}, i
	if found {
		child, end = copied.children[i].splitAt(name), i+1
	}
	var first string
	var replacement []*trie
	if child = child.with(name[len(child.label):], change).compact(); child != nil {
		first, replacement = name[:1], []*trie{child}
	}
	copied.firsts = copied.firsts[:i] + first + copied.firsts[end:]
	copied.children = slices.Concat(copied.children[:i], replacement, copied.children[end:])
	return &copied
}

// splitAt returns an equivalent of t whose label is a prefix of name.
func (t *trie) splitAt(name string) *trie {
	n := 0
	for n < len(name) && n < len(t.label) && name[n] == t.label[n] {
		n++
	}
	if n == len(t.label) {
		return t
	}
	lower := *t
	lower.label = t.label[n:]
	return &trie{label: t.label[:n], firsts: lower.label[:1], children: []*trie{&lower}}
}

// compact drops a node that has no rules and no children, and merges one that has no rules with its only child.
func (t *trie) compact() *trie {
	switch {
	case t.literal != nil || t.prefixed != nil || len(t.children) > 1:
		return t
	case len(t.children) == 0:
		return nil
	}
	merged := *t.children[0]
	merged.label = t.label + merged.label
	return &merged
}

// all yields the rules of each pattern in the order of their names.
func (t *trie) all(yield func(*ruleList) bool) { t.walk(yield) }

func (t *trie) walk(yield func(*ruleList) bool) (more bool) {
	if t == nil {
		return true
	}
	if t.literal != nil && !yield(t.literal) || t.prefixed != nil && !yield(t.prefixed) {
		return false
	}
	for _, child := range t.children {
		if !child.walk(yield) {
			return false
		}
	}
	return true
}
