package rest

import (
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/registry/model"
	"gregor/internal/protocol/registryapi"
)

// page encodes the items that offset and limit select.
func page[T any](c *call, items []T, show func(T) any) (any, error) {
	if offset, _ := strconv.Atoi(c.query.Get("offset")); offset > 0 {
		items = items[min(offset, len(items)):]
	}
	if limit, _ := strconv.Atoi(c.query.Get("limit")); limit > 0 {
		items = items[:min(limit, len(items))]
	}
	body := rawText("[")
	for i, item := range items {
		b, err := encode(show(item))
		switch {
		case err != nil:
			return nil, err
		case i > 0 && len(body)+len(b) > registryapi.MaxList:
			return nil, model.TooLarge.Errorf("the list is larger than %d bytes; ask for pages with limit=%d and offset",
				registryapi.MaxList, i)
		case i > 0:
			body = append(body, ',')
		}
		body = append(body, b...)
	}
	return append(body, ']'), nil
}

func itself[T any](item T) any { return item }

// subjects returns those that subjectPrefix selects and the caller may read. The prefix :*: stands for all contexts.
func (c *call) subjects(f model.Filter, defaultPrefix string) []string {
	prefix := defaultPrefix
	if c.query.Has("subjectPrefix") {
		prefix = c.query.Get("subjectPrefix")
	}
	prefix, everywhere := strings.CutPrefix(prefix, ":*:")
	everywhere = everywhere && c.context == model.DefaultContext
	context, prefix := model.Split(model.Qualify(c.context, prefix))
	subjects := c.state.Subjects(f, func(subject string) bool {
		its, name := model.Split(subject)
		return (everywhere || its == context) && strings.HasPrefix(name, prefix)
	})
	return slices.DeleteFunc(subjects, func(subject string) bool { return !c.mayRead(subject) })
}

func (c *call) listSubjects() (any, error) { return page(c, c.subjects(c.filter(), ":*:"), itself) }

func (c *call) listContexts() (any, error) {
	contexts := []string{model.DefaultContext}
	for _, subject := range c.subjects(model.All, ":*:") {
		contexts = append(contexts, model.ContextOf(subject))
	}
	prefix := c.query.Get("contextPrefix")
	contexts = slices.DeleteFunc(contexts, func(context string) bool { return !strings.HasPrefix(context, prefix) })
	slices.Sort(contexts)
	return page(c, slices.Compact(contexts), itself)
}

func (c *call) listSchemas() (any, error) {
	var all []*model.Version
	filter, latestOnly := c.filter(), c.flag("latestOnly")
	for _, subject := range c.subjects(model.All, "") {
		versions := c.state.Versions(subject, filter)
		if latestOnly {
			versions = versions[max(0, len(versions)-1):]
		}
		all = append(all, versions...)
	}
	return page(c, all, func(v *model.Version) any { return bodyOf(v) })
}

// readable removes the versions that the caller may not read.
func (c *call) readable(versions []*model.Version) []*model.Version {
	return slices.DeleteFunc(versions, func(v *model.Version) bool { return !c.mayRead(v.Subject) })
}
