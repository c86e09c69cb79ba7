// Package position makes a flag of a position of gregor/internal/admin, such as "start", "1200" or "10m".
package position
