package metamove

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// strangers finds the nodes of the target that the source does not have. Those of a target that was moved away are gone in the cluster, and are deleted.
// So are those that a run that was cut short may have made, which are younger than its mark. What is older stays: it was there before; so does what is
// below /consumers, which clients make by themselves. A topic may not stay, since it would come into being again.
func (p *Plan) strangers(ctx context.Context, target meta.Tree) error {
	given := make(map[string]bool, len(p.nodes))
	for _, n := range p.nodes {
		given[n.Path] = true
	}
	if p.Unmark || p.Resumed {
		old, err := Read(ctx, target)
		if err != nil {
			return err
		}
		var gone []string
		for _, n := range slices.Backward(old) {
			if !given[n.Path] && n.Path != markParent {
				gone = append(gone, n.Path)
			}
		}
		if !p.Unmark {
			if gone, err = ofCutRun(ctx, target, gone); err != nil {
				return err
			}
		}
		if p.Delete, err = deletable(ctx, target, gone); err != nil {
			return err
		}
	}
	return p.noOtherTopics(ctx, target, given)
}

// noOtherTopics refuses topics in the target that are not in the source and would stay.
func (p *Plan) noOtherTopics(ctx context.Context, target meta.Tree, given map[string]bool) error {
	names, err := target.Children(ctx, meta.TopicsPath)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	goes := make(map[string]bool, len(p.Delete))
	for _, path := range p.Delete {
		goes[path] = true
	}
	names = slices.DeleteFunc(names, func(name string) bool { return given[meta.TopicPath(name)] || goes[meta.TopicPath(name)] })
	if len(names) > 0 {
		return fmt.Errorf("%w: %d topics are not where it comes from: %s", ErrConflict, len(names), strings.Join(names[:min(len(names), 3)], ", "))
	}
	return nil
}

// ofCutRun are those of paths that a run that was cut short may have made.
func ofCutRun(ctx context.Context, target meta.Tree, paths []string) ([]string, error) {
	began, err := target.Born(ctx, UnfinishedPath)
	if err != nil {
		return nil, err
	}
	births := make([]int64, len(paths))
	err = controller.InParallel(len(paths), func(i int) (err error) {
		births[i], err = target.Born(ctx, paths[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	var made []string
	for i, path := range paths {
		if births[i] > began && !strings.HasPrefix(path, "/consumers/") {
			made = append(made, path)
		}
	}
	return made, nil
}

// deletable drops from paths, children first, those that have something below them that stays because it is not moved: consumers of Kafka 0.8 that live.
func deletable(ctx context.Context, target meta.Tree, paths []string) ([]string, error) {
	children := make([][]string, len(paths))
	err := controller.InParallel(len(paths), func(i int) (err error) {
		children[i], err = target.Children(ctx, paths[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	goes := make(map[string]bool, len(paths))
	var all []string
	for i, path := range paths {
		stays := func(name string) bool { return !goes[path+"/"+name] }
		if !slices.ContainsFunc(children[i], stays) {
			goes[path] = true
			all = append(all, path)
		}
	}
	return all, nil
}
