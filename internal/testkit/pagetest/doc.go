// Package pagetest keeps the generated pages of the manual equal to the code. Their generators are tests, so that they
// stay out of the binary and a page that is out of date fails.
package pagetest
