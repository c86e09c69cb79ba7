// Package debugview gives out what a bug report needs from one broker: profiles, metrics and recent warnings.
//
// These name every topic and group, and a profile costs CPU, so all of them need ALTER on the cluster. The package does
// not import net/http/pprof, which would add handlers to the http.DefaultServeMux of an embedding program and serve its
// command line.
package debugview
