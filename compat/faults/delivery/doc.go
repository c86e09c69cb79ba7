// Package delivery checks delayed delivery from outside, with the real binary and franz-go: through SIGKILL each
// committed record arrives once and not early. Its benchmark measures the memory of waiting records and their lateness.
//
// Aborted records never arrive. For more kills, add -kills 100.
package delivery
