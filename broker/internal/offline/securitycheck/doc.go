// Package securitycheck describes what protects a broker, without starting it. It has no rules of its own about what
// may start: it runs the checks of packages config, tlsconfig, sasl and authorizer, and reports their errors and
// warnings. It adds only advice that no start depends on, such as the permissions of files.
//
// Input.OnlyFiles limits it to the settings and their files, for gregor config check.
//
// It tries TLS and logins on copies of the listeners, on loopback ports that the system picks. It writes nothing.
// It has no locks and leaves no goroutines.
package securitycheck
