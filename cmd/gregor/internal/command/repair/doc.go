// Package repair is gregor repair, which lists what waits for a person's decision and carries out their choice.
//
// Each broker lists and decides its own items. Only the partitions without a leader come from the metadata, and go to
// the controller as an unclean election. A stopped node is asked through its files instead.
package repair
