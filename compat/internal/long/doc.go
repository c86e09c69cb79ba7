// Package long marks the tests that take too much time to run for every change.
package long
