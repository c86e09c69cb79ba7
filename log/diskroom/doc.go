// Package diskroom declares how the broker's own work asks for disk space, so that it leaves producers no less
// room and costs no record. Package diskspace of the broker keeps the accounts, and docs/design/disk-space.md has
// the rules.
//
// A job gets the [Account] of its disk from [Of], and opens a [Claim] on it. It calls Take before each write, and ends
// the claim with Keep or Free. Without a broker there are no accounts, and every claim is granted.
package diskroom
