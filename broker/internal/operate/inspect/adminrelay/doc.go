// Package adminrelay runs the changes of gregor/internal/admin inside a broker, with the rights of one user and within
// the limits of the console.
//
// The package has no locks and no goroutines.
package adminrelay
