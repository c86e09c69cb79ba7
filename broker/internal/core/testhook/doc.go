// Package testhook lets the tests of internal packages reach and replace the parts of a running broker, without a
// setting for each part. A test passes its [Hook] in broker.Config.
package testhook
