// Package jsonschema parses and compares JSON schemas of drafts 4 to 2020-12, and validates values.
package jsonschema
