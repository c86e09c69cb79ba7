// Package postgres finds Debian's PostgreSQL, or unpacks it into the cache folder, and prepares servers for tests.
//
// The packages are unpacked and not installed, because installing them needs root, creates a database cluster and
// starts a system service.
package postgres
