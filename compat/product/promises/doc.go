// Package promises tests the two compatibility promises: data that a release stored opens whole (testdata/format1 and
// the later formats), and the commands, flags, settings, metrics, HTTP routes and Go API of the last release remain
// (testdata/api).
//
// The tests need only the files in the repository's testdata directory. record.sh wrote those of a release by running
// the same tests with -baseline against that release's binary.
package promises
