package model

import "encoding/json"

// versionProperty is the property of the metadata in which a schema states its version. It gives each version an id of
// its own, so that a subject can return to an earlier schema.
const versionProperty = "confluent:version"

// StatedVersion returns the property confluent:version, or "".
func (c *Content) StatedVersion() string {
	k, _ := c.contract() // what cannot be read states nothing
	return k.metadata.Properties[versionProperty]
}

// SetStatedVersion sets the property confluent:version.
func (c *Content) SetStatedVersion(version string) { c.Metadata = withVersion(c.Metadata, version) }

// SameMetadataButForVersion reports whether the metadata differ at most in confluent:version.
func (c *Content) SameMetadataButForVersion(other *Content) bool {
	return sameJSON(withVersion(c.Metadata, ""), withVersion(other.Metadata, ""))
}

func withVersion(metadata json.RawMessage, version string) json.RawMessage {
	var members map[string]any
	if json.Unmarshal(metadata, &members) != nil || members == nil {
		members = map[string]any{}
	}
	properties, ok := members["properties"].(map[string]any)
	if !ok {
		properties = map[string]any{}
		members["properties"] = properties
	}
	properties[versionProperty] = version
	changed, _ := json.Marshal(members) // it was read from JSON
	return changed
}
