package problem

// AmbiguousSchema is a stored Protobuf schema in which clients find different messages at the same indexes.
var AmbiguousSchema = Kind{Name: "ambiguous_schema", Impact: AtRisk, Page: "reference/schema-formats.md"}
