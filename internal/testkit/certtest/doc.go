// Package certtest makes certificate authorities, certificates and PEM stores for tests.
//
// The package has no locks and starts no goroutines.
package certtest
