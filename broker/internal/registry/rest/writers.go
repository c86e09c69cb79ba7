package rest

import (
	"strings"

	"gregor/broker/internal/registry/compare"
	"gregor/broker/internal/registry/model"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/schema"
)

// This file recognizes the requests of Protobuf serializers that choose a version instead of sending their own schema.

func (c *call) writer() compare.Writer {
	return compare.Writer{
		JavaScript: c.flag(registryapi.FromJavaScript), Go: c.flag(registryapi.FromGo), Normalizes: c.flag("normalize"),
	}
}

// checkWriter refuses a version for which the client would write wrong indexes. Java takes them from the version's text,
// and Python cannot write a nested message with a version that it has chosen.
func (c *call) checkWriter(v *model.Version) error {
	w := c.writer()
	if !w.Go && !w.JavaScript && !c.flag(registryapi.FromDotNet) {
		return nil
	}
	return c.comparer.CheckWriter(c.ctx, c.state, v, w)
}

// checkLatest covers use.latest.version.
func (c *call) checkLatest(v *model.Version) error {
	if c.number != "latest" {
		return nil
	}
	return c.checkWriter(v)
}

// checkFixedID covers use.schema.id. Such a serializer fetches the id like any reader, but then looks up what it was
// served. Its own descriptor would have another file name.
func (c *call) checkFixedID(v *model.Version, sent string) error {
	refusal := c.checkWriter(v)
	if refusal == nil || sent == v.Schema.Text {
		return refusal
	}
	served, err := c.format(v.Schema, "serialized")
	if err == nil && sent == served {
		return refusal
	}
	return err
}

// format returns the text of a schema for this client.
func (c *call) format(s *model.Schema, format string) (string, error) {
	if schema.Type(s.Type) == schema.Protobuf && strings.EqualFold(format, "serialized") && c.writer().JavaScript {
		return c.comparer.Padded(c.ctx, c.state, s)
	}
	return c.comparer.Format(c.ctx, c.state, s, format)
}
