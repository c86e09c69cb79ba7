// Package profiles finds the user's named connections. Each is a client.properties in the user's configuration
// directory. No profile is in force by itself, so a command that names none is never affected by one.
package profiles
