package metatree

import (
	"context"
	"slices"

	"gregor/internal/meta"
)

// Listing is the names of a node's children at one moment.
type Listing interface {
	// Next returns the first name that is not less than from, or "" if there is none.
	Next(from string) string
	// Since returns the differences from an older listing of the same tree, sorted. With nil, all names are added.
	Since(older Listing) (added, removed []string)
}

// Lister is a tree whose listings take no time for the children that have stayed the same.
type Lister interface {
	List(ctx context.Context, path string) (Listing, error)
}

// List returns the children of a node. ZooKeeper has no cheaper way than to send all names.
func List(ctx context.Context, tree meta.Tree, path string) (Listing, error) {
	if lister, ok := tree.(Lister); ok {
		return lister.List(ctx, path)
	}
	names, err := tree.Children(ctx, path)
	if err != nil {
		return nil, err
	}
	return sortedNames(names), nil
}

// Search returns a function that finds the first child of a node whose name is not less than from, or else "".
func Search(ctx context.Context, tree meta.Tree, path string) (next func(from string) (string, error), err error) {
	if local, ok := tree.(*meta.Local); ok {
		return func(from string) (string, error) { return local.NextChild(ctx, path, from) }, nil
	}
	listing, err := List(ctx, tree, path)
	return func(from string) (string, error) { return listing.Next(from), nil }, err
}

type sortedNames []string

func (s sortedNames) Next(from string) string {
	if i, _ := slices.BinarySearch(s, from); i < len(s) {
		return s[i]
	}
	return ""
}

func (s sortedNames) Since(older Listing) (added, removed []string) {
	old, _ := older.(sortedNames)
	for len(s) > 0 && len(old) > 0 {
		switch {
		case s[0] < old[0]:
			added, s = append(added, s[0]), s[1:]
		case s[0] > old[0]:
			removed, old = append(removed, old[0]), old[1:]
		default:
			s, old = s[1:], old[1:]
		}
	}
	return append(added, s...), append(removed, old...)
}
