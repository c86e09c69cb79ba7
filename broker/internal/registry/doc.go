// Package registry is the schema registry. [Transport] reaches it with the rights of one user.
package registry
