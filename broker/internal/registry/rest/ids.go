package rest

import (
	"slices"
	"strconv"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/model"
	"gregor/internal/schema/schemaid"
)

// byID returns a version that has the schema with the path's id, and that the caller may read.
func (c *call) byID() (*model.Version, error) {
	var found []*model.Schema
	if id, err := strconv.ParseInt(c.number, 10, 32); err == nil {
		if schema := c.state.Resolve(int32(id), model.Qualify(c.context, c.query.Get("subject"))); schema != nil {
			found = append(found, schema)
		}
	}
	return c.firstReadable(found)
}

func (c *call) withGUID() []*model.Schema {
	guid, err := schemaid.ParseGUID(c.number)
	if err != nil {
		return nil
	}
	return c.state.ByGUID(guid)
}

func (c *call) firstReadable(schemas []*model.Schema) (*model.Version, error) {
	for _, schema := range schemas {
		if v := c.state.AnyVersionOf(schema, model.Qualify(schema.Context, c.query.Get("subject")), c.mayRead); v != nil {
			return v, nil
		}
	}
	for _, schema := range schemas {
		if versions := c.referenced(c.state.VersionsOf(schema, model.All)); len(versions) > 0 {
			return versions[0], nil
		}
	}
	for _, schema := range schemas {
		// The audit log gets the name of a topic, and the caller does not.
		v := c.state.AnyVersionOf(schema, "", func(string) bool { return true })
		if v != nil && c.check(api.Describe, v.Subject) != nil {
			return nil, model.Forbidden.Errorf("%s needs DESCRIBE on a topic whose subject has schema %.50s",
				c.req.Principal, c.number)
		}
	}
	return nil, model.SchemaNotFound.Errorf("Schema %.50s not found", c.number)
}

// cacheable marks the response as one that other brokers may keep.
func (c *call) cacheable(v *model.Version, err error) (*model.Version, error) {
	if err != nil {
		return nil, err
	}
	// An answer that has fallen back on another subject could be wrong as soon as the one asked for is registered.
	if asked := c.query.Get("subject"); model.IsDefaults(asked) || model.Qualify(v.Schema.Context, asked) == v.Subject {
		c.grantedBy = v.Subject
	}
	return v, nil
}

func (c *call) getByID() (any, error) {
	if !c.flag("fetchMaxId") {
		return c.show(c.cacheable(c.byID()))
	}
	body, err := c.show(c.byID())
	body.MaxID = c.state.Highest()[model.ContextOf(body.Subject)]
	return body, err
}

func (c *call) getTextByID() (any, error) { return c.showText(c.cacheable(c.byID())) }
func (c *call) getByGUID() (any, error)   { return c.show(c.cacheable(c.firstReadable(c.withGUID()))) }

func (c *call) listVersionsOfID() (any, error) {
	v, err := c.byID()
	if err != nil {
		return nil, err
	}
	versions := c.readable(c.state.VersionsOf(v.Schema, c.filter()))
	return page(c, versions, func(v *model.Version) any { return v.VersionKey })
}

func (c *call) listSubjectsOfID() (any, error) {
	v, err := c.byID()
	if err != nil {
		return nil, err
	}
	var subjects []string
	for _, v := range c.readable(c.state.VersionsOf(v.Schema, c.filter())) {
		subjects = append(subjects, v.Subject)
	}
	return page(c, slices.Compact(subjects), itself)
}

func (c *call) listIDsOfGUID() (any, error) {
	schemas := c.withGUID()
	if _, err := c.firstReadable(schemas); err != nil {
		return nil, err
	}
	schemas = slices.DeleteFunc(schemas, func(s *model.Schema) bool { return c.state.AnyVersionOf(s, "", c.mayRead) == nil })
	return page(c, schemas, func(s *model.Schema) any { return map[string]any{"context": s.Context, "id": s.ID} })
}
