// Package durability recognizes file systems on which a power cut can lose data even though it was synced. A sync
// succeeds on them as on any other, so the broker cannot notice this while it writes.
package durability
