// Package accessweb serves users, ACLs, recent denials and quotas, as pages and as JSON.
//
// The parameters of a change are in the URL of its preview, which the confirming form is posted to. Passwords are taken
// only from a body.
//
// The package has no locks and no goroutines.
package accessweb
