// Package jsondoc reads JSON documents from untrusted sources.
package jsondoc
