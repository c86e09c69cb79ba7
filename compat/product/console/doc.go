// Package console drives headless Chromium through every page and action of the web console of the real binary.
//
// Each page is checked with axe-core in the light and the dark theme, at 360 and at 1440 px. A test fails if a page
// scrolls sideways, logs an error, violates the content security policy or asks another host for anything.
//
//	go test ./product/console -screenshots DIR
//
// also saves each of these views in DIR.
package console
