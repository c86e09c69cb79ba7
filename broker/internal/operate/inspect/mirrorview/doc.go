// Package mirrorview lists the mirror links with the state and the lag of their topics, and explains a mirror topic. It
// asks the controller, and needs DESCRIBE on the cluster.
//
// The package has no locks and no goroutines.
package mirrorview
