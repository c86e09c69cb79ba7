// Package streamsconfig holds the settings of streams groups (KIP-1071). Package config parses them, and embeds a Slot
// in its Server, so that they are no part of the public API.
package streamsconfig
