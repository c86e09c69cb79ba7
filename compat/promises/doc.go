// Package promises tests the two compatibility promises against the baseline, commit 4f2363c: data that it stored
// opens whole (testdata/format1), and its commands, flags, settings, metrics and HTTP routes remain (testdata/api).
// `make apidiff` checks the Go API. testdata/format2 and format3 have the kinds of stored data that were added later.
//
// The tests need only the files in the repository's testdata directory. record.sh wrote those of the baseline by
// running the same tests with -baseline against the baseline's binary.
package promises
