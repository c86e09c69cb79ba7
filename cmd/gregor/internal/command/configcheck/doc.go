// Package configcheck is gregor config check. It has no rules of its own: it gathers the settings as gregor serve does,
// and has the broker's code read them and the files that they name.
package configcheck
