// Package tierconfig holds the settings of tiered storage. Package config parses them, and embeds a Slot in its Server
// and its Topic, so that they are no part of the public API.
package tierconfig
