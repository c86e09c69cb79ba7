// Package health implements "gregor health".
package health
