// Package debug is gregor cluster debug bundle, which collects what a bug report needs from all brokers.
//
// It is for a cluster in trouble. So it asks each broker directly, and a failed request only adds a line to missing.txt.
// It sends no request that returns records or credentials.
package debug
