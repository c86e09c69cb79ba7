// Package console drives headless Chromium through every page and action of the web console of the real binary.
//
// Each page is checked with axe-core in the dark theme at 360 px, and in the light at 1440. A test fails if a page
// scrolls sideways, logs an error, violates the content security policy or asks another host for anything.
//
//	go test ./product/console -screenshots DIR
//
// checks both themes at both widths, and saves each view in DIR.
//
// The tests also run with a login and in read-only mode. The long tests add three nodes with one down, and a slow and a
// stuck consumer.
package console
