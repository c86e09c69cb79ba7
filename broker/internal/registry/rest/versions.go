package rest

import (
	"cmp"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
)

// versionBody is a version in a response.
type versionBody struct {
	model.VersionKey
	ID   int32  `json:"id"`
	GUID string `json:"guid"`
	model.Content
	Timestamp int64 `json:"ts,omitzero"`
	Deleted   bool  `json:"deleted,omitzero"`
	MaxID     int32 `json:"maxId,omitzero"`
}

func bodyOf(v *model.Version) versionBody {
	return versionBody{
		VersionKey: v.VersionKey, ID: v.Schema.ID, GUID: v.Schema.GUID.String(), Content: v.Schema.Content,
		Timestamp: v.Timestamp, Deleted: v.Deleted,
	}
}

// show returns a version with its schema in the format that was asked for.
func (c *call) show(v *model.Version, err error) (body versionBody, _ error) {
	if err == nil {
		body = bodyOf(v)
		body.Text, err = c.format(v.Schema, c.query.Get("format"))
	}
	if err == nil && c.query.Get("referenceFormat") == "qualified" {
		body.References = slices.Clone(body.References)
		for i, r := range body.References {
			body.References[i].Subject = r.Target(v.Schema.Context).Subject
		}
	}
	return body, err
}

func (c *call) showText(v *model.Version, err error) (rawText, error) {
	body, err := c.show(v, err)
	return rawText(body.Text), err
}

// version returns the version of a subject that has the path's number.
func (c *call) version(subject string, f model.Filter) (*model.Version, error) {
	k, err := c.versionKey()
	k.Subject = subject
	if err = cmp.Or(c.checkRead(k), err); err != nil {
		return nil, err
	}
	if k.Number == model.Latest { // clients that add deleted=true to every request still want to write with a live one
		if v, err := c.state.Version(k, model.Live); err == nil {
			return v, nil
		}
	}
	return c.state.Version(k, f)
}

func (c *call) byNumber() (*model.Version, error) {
	return c.inAnyContext(func(subject string) (*model.Version, error) { return c.version(subject, c.filter()) })
}

func (c *call) getVersion() (any, error) {
	v, err := c.byNumber()
	if err != nil {
		return nil, err
	}
	return c.show(v, c.checkLatest(v))
}

func (c *call) getVersionText() (any, error) { return c.showText(c.byNumber()) }

func (c *call) listVersions() (any, error) {
	if err := c.check(api.Describe, c.subject); err != nil {
		return nil, err
	}
	all, filter := c.state.Versions(c.subject, model.All), c.filter()
	versions := filter.Select(all)
	if len(all) == 0 || len(versions) == 0 && filter == model.Live {
		return nil, model.NoSubject(c.subject)
	}
	return page(c, versions, func(v *model.Version) any { return v.Number })
}

func (c *call) listReferrers() (any, error) {
	v, err := c.version(c.subject, model.All)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, referrer := range c.readable(c.state.Referrers(v.VersionKey, c.filter())) {
		ids = append(ids, referrer.Schema.ID)
	}
	slices.Sort(ids)
	return page(c, slices.Compact(ids), itself)
}

func (c *call) deleteSubject() (any, error) {
	return c.delete(func(permanent bool) ([]*model.Version, []model.Record, error) {
		return c.state.PlanDeleteSubject(c.subject, permanent)
	})
}

func (c *call) deleteVersion() (any, error) {
	k, err := c.versionKey()
	if err != nil {
		return nil, err
	}
	numbers, err := c.delete(func(permanent bool) ([]*model.Version, []model.Record, error) {
		return c.state.PlanDeleteVersion(k, permanent)
	})
	if err != nil {
		return nil, err
	}
	return numbers[0], nil
}

func (c *call) delete(plan func(permanent bool) ([]*model.Version, []model.Record, error)) (numbers []int32, err error) {
	if err := c.check(api.Delete, c.subject); err != nil {
		return nil, err
	}
	permanent := c.flag("permanent")
	err = c.change(func(ids store.IDs) ([]model.Record, error) {
		versions, records, err := plan(permanent)
		var highest int32
		for _, v := range versions {
			numbers, highest = append(numbers, v.Number), max(highest, v.Schema.ID)
		}
		if err == nil && permanent {
			err = ids.Retire(c.ctx, model.ContextOf(c.subject), highest)
		}
		c.details = []any{"versions", numbers, "permanent", permanent}
		return records, err
	})
	return numbers, err
}
