// Package explain is "gregor explain", which asks a broker why a topic, a group or a transaction is as it is.
//
// The broker words the explanation. The types here have only the fields that the tables show, and --format json passes
// the whole answer on.
package explain
