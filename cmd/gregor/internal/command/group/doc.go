// Package group implements "gregor group": list, describe, reset and delete.
package group
