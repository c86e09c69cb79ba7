// Package produce implements `gregor produce`. Its [Sender], which `gregor cluster perf produce` also uses, writes
// records in bounded memory and succeeds only if the broker has acknowledged every one.
package produce
