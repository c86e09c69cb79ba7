// Package restore implements "gregor restore".
package restore
